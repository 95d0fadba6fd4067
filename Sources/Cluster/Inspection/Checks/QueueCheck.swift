package import Core
import Metadata

/// Finds share groups in which an unfinished record holds up its partition.
///
/// A leader delivers only `share.partition.max.record.locks` records from the oldest unfinished one on. A busy group reaches
/// that limit too, but its start offset moves, or its members still hold most of those records.
package enum QueueCheck {
    package static let name = "queue"

    package static func results(of view: GroupsView, pace: Pace, at now: Timestamp) -> CheckResults {
        // Twice the longest lock by default, so that one member that hangs does not open a finding.
        let limit = pace.minutes(2).milliseconds
        return view.resultsOfQueues(check: self.name) { group -> Observation? in
            let stalls = group.positions.compactMap { position -> (position: GroupsView.Position, time: Int64)? in
                guard let delivery = position.delivery, let time = delivery.stalledFor, time >= limit,
                    delivery.finishedCount > delivery.inFlightCount
                else { return nil }
                return (position, time)
            }
            guard let longest = stalls.max(by: { $0.time < $1.time }) else { return nil }
            var seen = self.observation(of: group, longest.position, time: longest.time, count: stalls.count)
            seen.since = Timestamp(max(0, now.rawValue.subtractingClamped(longest.time)))
            return seen
        }
    }

    private static func observation(
        of group: GroupsView.Group, _ position: GroupsView.Position, time: Int64, count: Int
    ) -> Observation {
        var seen = Observation(
            check: self.name, subject: "group \(group.id)", severity: .warning,
            value: "an unfinished record has stalled \(Wording.partition(position.partition)) for "
                + Wording.duration(milliseconds: time)
                + (count > 1 ? ", and others stall \(Wording.count(count - 1, "more partition"))" : ""),
            cause: "No member finishes the record at offset \(position.committed). The partition is at its limit of "
                + "10,000 unfinished records, and newer ones wait. Without retry pauses, the limit can also be "
                + "share.partition.max.record.locks records from there on.",
            remedy:
                "apus groups describe shows whether records wait for retries or dead letters, or are kept. Otherwise "
                + "find the consumer that holds or renews the record, and make it accept or reject it.")
        seen.group = group.id
        seen.topics = [position.partition.topic]
        return seen
    }
}
