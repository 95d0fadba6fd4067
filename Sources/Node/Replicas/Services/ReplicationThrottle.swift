import Configuration
package import Core
import Metadata
import Synchronization

/// Limits the bandwidth for replicas that catch up (KIP-73). A broker has one instance for the bytes that it sends as
/// leader and one for the bytes that it fetches as follower. Thread-safe.
///
/// Without a limit, the only cost is one atomic read.
package final class ReplicationThrottle: Sendable {
    private let usage: Mutex<ReplicationUsage>
    private let isLimited = Atomic(false)

    init(windows: QuotaWindows) {
        self.usage = Mutex(ReplicationUsage(windows: windows))
    }

    /// This instance, or nil if there is no limit.
    package var whereNeeded: ReplicationThrottle? { self.isLimited.load(ordering: .relaxed) ? self : nil }

    /// - Parameter limit: the limit in bytes per second; nil for no limit.
    func setLimit(_ limit: Int64?) {
        self.usage.withLock { $0.limit = limit.map { Double($0) } }
        self.isLimited.store(limit != nil, ordering: .relaxed)
    }

    /// Counts replicated bytes of throttled partitions.
    package func copied(_ bytes: Int, now: Instant) {
        self.usage.withLock { $0.copied(bytes, now: now) }
    }

    /// How long replicas outside the ISR must wait; zero if the rate is within the limit.
    package func wait(now: Instant) -> Interval { self.usage.withLock { $0.wait(now: now) } }
}

extension QuotaWindows {
    /// The windows for the replication rate.
    static func ofReplication(_ settings: ConfigSettings) -> QuotaWindows {
        QuotaWindows(
            count: settings.int("replication.quota.window.num"),
            length: .seconds(Int64(settings.int("replication.quota.window.size.seconds"))))
    }
}
