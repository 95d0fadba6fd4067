import Core

/// Finds share groups that keep jobs which have reached their limit of deliveries.
package enum GivenUpCheck {
    package static let name = "given-up"

    private static let topicsMax = 10

    package static func results(of view: GroupsView) -> CheckResults {
        var results = CheckResults()
        for group in view.groups where group.isQueue {
            if let seen = self.observation(of: group) {
                results.observations.append(seen)
            } else if !group.hasAllPositions || group.positions.contains(where: { $0.delivery == nil }) {
                results.unknownKeys.insert(FindingKey(check: self.name, subject: "group \(group.id)"))
            }
        }
        if !view.isComplete { results.unknownChecks = [self.name] }
        return results
    }

    private static func observation(of group: GroupsView.Group) -> Observation? {
        let keeping = group.positions.filter { $0.delivery?.keptCount ?? 0 > 0 }
        guard !keeping.isEmpty else { return nil }
        let count = keeping.reduce(Int64(0)) { $0.addingClamped($1.delivery?.keptCount ?? 0) }
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning,
            value: "it keeps \(Wording.count(count, "failed job"))",
            cause: "No member has accepted or rejected them in share.delivery.count.limit deliveries.",
            remedy: "apus groups dead-letters lists them. Send them back or discard them with apus groups redrive.")
        seen.group = group.id
        seen.topics = Array(Set(keeping.map(\.partition.topic)).sorted().prefix(self.topicsMax))
        return seen
    }
}
