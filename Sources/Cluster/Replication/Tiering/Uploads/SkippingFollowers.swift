package import Core

/// The followers that a leader has sent to the object store, because it has deleted the records that they need.
///
/// Such a follower reads the manifest and continues at its end. If the leader deleted that segment too in the meantime,
/// the follower would begin again, and never catch up with a short local retention. So the leader keeps its segments
/// until the follower is in sync, but for `patience` in each `period` at most.
package struct SkippingFollowers: Equatable, Sendable {
    /// Since when segments are kept for each follower; nil until the next question.
    private var since: [NodeID: Timestamp?] = [:]

    /// In milliseconds.
    private static let patience: Int64 = 30_000
    private static let period: Int64 = 600_000

    package init() {}

    package mutating func sentToStore(_ follower: NodeID) {
        if !self.since.keys.contains(follower) { self.since[follower] = .some(nil) }
    }

    /// - Parameter outOfSync: the followers outside the ISR; none if the replica does not lead.
    package mutating func needSegments(outOfSync: [NodeID], at time: Timestamp) -> Bool {
        var isNeeded = false
        for (follower, start) in self.since {
            let age = time - (start ?? time)
            guard outOfSync.contains(follower), (0..<Self.period).contains(age) else {
                self.since.removeValue(forKey: follower)
                continue
            }
            self.since[follower] = start ?? time
            if age < Self.patience { isNeeded = true }
        }
        return isNeeded
    }
}
