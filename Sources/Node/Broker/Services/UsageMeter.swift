import ApusCore
import ClusterMetadata
import LogStorage
package import Metering
import Replicas
import Serving
import Synchronization

/// Counts record bytes by user and topic until the ledger takes them. Thread-safe.
///
/// Each loop has its own counts. While metering is off, a request only reads a flag.
package final class UsageMeter: Sendable {
    /// A batch that this broker has appended as leader. A repeated one is not appended again.
    struct AppendedBatch: Sendable {
        let partition: Partition
        let byteCount: Int
        let baseOffset: Offset
        let epoch: LeaderEpoch
        let isIdempotent: Bool
    }

    private final class Shard: Sendable {
        let counts = Mutex(UsageCounts())
    }

    private struct UnacknowledgedBatch {
        var batch: AppendedBatch
        var user: String
        var readingsLeft = 10
    }

    private let isOn = Atomic(false)
    private let shards: [Shard]
    private let unacknowledged = Mutex<[UnacknowledgedBatch]>([])

    /// A change of leaders fails five requests for each producer and partition. Further batches are not counted.
    private static let unacknowledgedMax = 100_000

    init(loopCount: Int) { self.shards = (0..<loopCount).map { _ in Shard() } }

    /// This meter, or nil if metering is off.
    var whereNeeded: UsageMeter? { self.isOn.load(ordering: .relaxed) ? self : nil }

    package func turnOn() { self.isOn.store(true, ordering: .relaxed) }

    /// - Parameter user: nil for a follower.
    func count(_ usage: Usage, of partition: Partition, user: String?, on loop: ServingLoop) {
        let key = UsageKey(user: user, topicID: partition.id.topicID)
        self.shards[loop.index % self.shards.count].counts.withLock {
            _ = $0.add(usage, to: key, topic: partition.topicPartition.topic)
        }
    }

    /// Counts a batch whose request is answered.
    ///
    /// After an error, an idempotent producer sends the batch again. If it has survived, the leader acknowledges it as a
    /// repetition and does not count it. So this broker counts it when its own replica shows that it is committed.
    func answered(_ batch: AppendedBatch, isAcknowledged: Bool, user: String, on loop: ServingLoop) {
        if isAcknowledged {
            self.count(Usage(bytesIn: Int64(batch.byteCount)), of: batch.partition, user: user, on: loop)
        } else if batch.isIdempotent {
            self.unacknowledged.withLock {
                if $0.count < Self.unacknowledgedMax { $0.append(UnacknowledgedBatch(batch: batch, user: user)) }
            }
        }
    }

    /// Everything that was counted since the previous call.
    package func takeCounts() -> [UsageCounts] {
        var (settled, open) = (UsageCounts(), [UnacknowledgedBatch]())
        for var entry in self.unacknowledged.withLock({ exchange(&$0, with: []) }) {
            let (batch, replica) = (entry.batch, entry.batch.partition.figures)
            entry.readingsLeft -= 1
            if replica.highWatermark <= batch.baseOffset {
                if entry.readingsLeft > 0 { open.append(entry) }
            } else if replica.epochs.last(where: { $0.startOffset <= batch.baseOffset })?.epoch == batch.epoch {
                settled.add(
                    Usage(bytesIn: Int64(batch.byteCount)), to: UsageKey(user: entry.user, topicID: replica.id.topicID),
                    topic: replica.name.topic)
            }
        }
        self.unacknowledged.withLock { $0 += open }
        return self.shards.map { $0.counts.withLock { exchange(&$0, with: UsageCounts()) } } + [settled]
    }
}
