package import Core
import Synchronization

/// Whether this broker has just become a leader, so that its followers may still have to add a partition to their fetches.
package final class RecentElections: Sendable {
    /// Longer than followers usually lag behind in the metadata.
    private static let duration = Interval.milliseconds(200)

    private let end = Atomic(Int64.min)

    package func exist(at now: Instant) -> Bool { now.nanoseconds < self.end.load(ordering: .relaxed) }

    /// - Returns: whether there was no other recent one.
    func add(now: Instant) -> Bool {
        self.end.exchange((now + Self.duration).nanoseconds, ordering: .relaxed) <= now.nanoseconds
    }
}
