package import Core
import Synchronization

/// The DeleteRecords requests that wait until the live replicas of a partition have advanced their log start offsets
/// (KIP-107). Thread-safe.
package final class RecordDeletionWaits: Sendable {
    package typealias Wake = @Sendable () -> Void

    private struct Waits {
        var nextNumber: UInt64 = 0
        /// The waiting requests of each partition in the order of their arrival.
        var partitions: [TopicIDPartition: [(number: UInt64, wake: Wake)]] = [:]
    }

    private let waits = Mutex(Waits())

    /// Calls `wake` whenever a log start offset has advanced or the partition has another leader, until `remove` is
    /// called with the returned number. `wake` may be called anywhere, so it must only schedule its work.
    package func add(_ partition: TopicIDPartition, wake: @escaping Wake) -> UInt64 {
        self.waits.withLock { waits in
            waits.nextNumber += 1
            waits.partitions[partition, default: []].append((waits.nextNumber, wake))
            return waits.nextNumber
        }
    }

    package func remove(_ partition: TopicIDPartition, _ number: UInt64) {
        self.waits.withLock { waits in
            waits.partitions[partition]?.removeAll { $0.number == number }
            if waits.partitions[partition]?.isEmpty == true { waits.partitions[partition] = nil }
        }
    }

    package func wake(_ partition: TopicIDPartition) {
        let wakes = self.waits.withLock { $0.partitions[partition] } ?? []
        for (_, wake) in wakes { wake() }
    }

    /// The loops were stopped. Releases the waiting requests.
    package func abandon() {
        let waits = self.waits.withLock { waits in
            defer { waits.partitions = [:] }
            return waits.partitions
        }
        withExtendedLifetime(waits) {}
    }
}
