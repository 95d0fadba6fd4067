import Core
import Metadata

/// Finds share groups with failed jobs that wait for a redrive: kept jobs, or dead letters.
package enum GivenUpCheck {
    package static let name = "given-up"

    private static let topicsMax = 10

    /// - Parameter letterTopic: the dead-letter topic of a group; nil if the group keeps its failed jobs.
    package static func results(of view: GroupsView, letterTopic: (_ group: String) -> String?) -> CheckResults {
        let topics: [String] = view.groups.filter(\.isQueue).compactMap { letterTopic($0.id) }
        let groupCounts: [String: Int] = Dictionary(topics.map { ($0, 1) }, uniquingKeysWith: +)
        var unknown: Set<FindingKey> = []
        var results = view.resultsOfQueues(check: self.name) { group -> Observation? in
            guard let topic = letterTopic(group.id) else { return self.keptJobs(of: group) }
            // In a shared topic, the records may all be the letters of other groups.
            let hasWritten = group.positions.contains { ($0.delivery?.deadCount ?? 0) > 0 }
            guard hasWritten || groupCounts[topic] == 1 else { return nil }
            guard let count = self.newLetterCount(of: group.id, in: topic, view) else {
                unknown.insert(FindingKey(check: self.name, subject: "group \(group.id)"))
                return nil
            }
            guard count > 0 else { return nil }
            return self.observation(
                of: group, topics: [topic],
                value: "\(Wording.topic(topic)) has \(Wording.count(count, "new dead letter"))",
                cause: "Members have rejected jobs, or have not finished them in share.delivery.count.limit deliveries."
            )
        }
        results.unknownKeys.formUnion(unknown)
        return results
    }

    /// The records behind the last one that a redrive of the group has settled; nil if that is unknown.
    private static func newLetterCount(of group: String, in topic: String, _ view: GroupsView) -> Int64? {
        let id = RedriveGroup.id(for: group)
        let redrive = view.groups(withPrefix: id).first { $0.id == id }
        guard view.isComplete, redrive?.hasAllPositions != false, var logs = view.logs(topic) else { return nil }
        for position in redrive?.positions ?? [] where position.partition.topic == topic {
            let index = Int(position.partition.partition.rawValue)
            guard logs.indices.contains(index) else { continue }
            logs[index] = logs[index].clamped(to: position.committed..<Offset(Int64.max))
        }
        return logs.reduce(Int64(0)) { $0.addingClamped($1.upperBound - $1.lowerBound) }
    }

    private static func keptJobs(of group: GroupsView.Group) -> Observation? {
        let keeping = group.positions.filter { $0.delivery?.keptCount ?? 0 > 0 }
        guard !keeping.isEmpty else { return nil }
        let count = keeping.reduce(Int64(0)) { $0.addingClamped($1.delivery?.keptCount ?? 0) }
        return self.observation(
            of: group, topics: keeping.map(\.partition.topic), value: "it keeps \(Wording.count(count, "failed job"))",
            cause: "No member has accepted or rejected them in share.delivery.count.limit deliveries.")
    }

    private static func observation(of group: GroupsView.Group, topics: [String], value: String, cause: String)
        -> Observation
    {
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning, value: value, cause: cause,
            remedy: "apus groups dead-letters lists them. Send them back or discard them with apus groups redrive.")
        seen.group = group.id
        seen.topics = Array(Set(topics).sorted().prefix(self.topicsMax))
        return seen
    }
}
