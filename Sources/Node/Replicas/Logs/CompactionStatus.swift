package import Core
package import Log
import Synchronization

/// The state of log compaction for the metrics, with the same values as in Kafka.
package final class CompactionStatus: Sendable {
    package struct Values: Sendable {
        package var compactions = 0
        package var failures = 0
        package var bytesRead: Int64 = 0
        package var bytesWritten: Int64 = 0
        /// The figures of the last compaction.
        package var last = CompactionFigures()
        package var lastDuration = Interval.zero
        /// The highest dirty ratio at the last check, 0 to 1.
        package var dirtyRatioMax = 0.0
        /// The longest time by which a record exceeds `max.compaction.lag.ms`.
        package var delayMaxMilliseconds: Int64 = 0
        package var lastLook: Instant?
        /// The logs whose last compaction failed, with their size in bytes.
        package var failing: [TopicIDPartition: Int64] = [:]
    }

    private let content = Mutex(Values())

    package var values: Values { self.content.withLock { $0 } }

    /// Calls `body` with the lock held.
    package func change(_ body: (inout Values) -> Void) {
        self.content.withLock { body(&$0) }
    }
}
