import ApusCore

/// Finds share groups that have lately given up records at their limit of deliveries.
package enum GivenUpCheck {
    package static let name = "given-up"

    /// No later delivery mends it, so the finding ends this long after the last record.
    private static let minutes: Int64 = 60
    private static let consequencesMax = 10

    package static func results(of view: GroupsView, pace: Pace) -> CheckResults {
        var results = CheckResults()
        for group in view.groups where group.isQueue {
            if let seen = self.observation(of: group, within: pace.minutes(self.minutes)) {
                results.observations.append(seen)
            } else if !group.hasAllPositions || group.positions.contains(where: { $0.delivery == nil }) {
                results.unknownKeys.insert(FindingKey(check: self.name, subject: "group \(group.id)"))
            }
        }
        if !view.isComplete { results.unknownChecks = [self.name] }
        return results
    }

    private static func observation(of group: GroupsView.Group, within time: Interval) -> Observation? {
        let all = group.positions.compactMap { position in
            position.delivery?.givenUp.map { (partition: position.partition, records: $0) }
        }
        let recent = all.filter { $0.records.age < time.milliseconds }.sorted { $0.records.age < $1.records.age }
            .prefix(self.consequencesMax)
        guard let last = recent.first else { return nil }
        let count = all.reduce(Int64(0)) { $0.addingClamped($1.records.count) }
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning,
            value: "it has given up \(Wording.count(count, "record")) at the limit of deliveries",
            cause:
                "No member has accepted or rejected them in share.delivery.count.limit deliveries. The last one is offset "
                + "\(last.records.lastOffset) of \(Wording.partition(last.partition)).",
            remedy:
                "The leaders' logs have all offsets, and apus consume --partition --offset shows a record. Mend the "
                + "consumers, and produce the records again.")
        seen.consequences = recent.map {
            "\(Wording.partition($0.partition)): \(Wording.count($0.records.count, "record")), the last at offset \($0.records.lastOffset)"
        }
        seen.group = group.id
        seen.topics = Set(recent.map(\.partition.topic)).sorted()
        return seen
    }
}
