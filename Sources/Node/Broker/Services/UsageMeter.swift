import Core
import Log
import Metadata
import Replicas
package import Replication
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
    }

    private final class Shard: Sendable {
        let counts = Mutex(UsageCounts())

        func add(_ usage: Usage, of partition: Partition, user: String?) {
            let key = UsageKey(user: user, topicID: partition.id.topicID)
            self.counts.withLock { _ = $0.add(usage, to: key, topic: partition.topicPartition.topic) }
        }
    }

    private struct UnacknowledgedBatch {
        var batch: AppendedBatch
        var user: String
        var readingsLeft = 10
    }

    /// The batches whose requests have failed.
    private struct Unacknowledged {
        var batches: [UnacknowledgedBatch] = []
        /// The length at which the committed ones are taken out. It doubles, so a batch is looked at twice on average.
        var settlingCount = 256
    }

    private let isOn = Atomic(false)
    private let shards: [Shard]
    private let unacknowledged = Mutex(Unacknowledged())

    /// So many are uncommitted only while a follower hangs. Further batches are not counted.
    private static let unacknowledgedMax = 100_000

    init(loopCount: Int) { self.shards = (0..<loopCount).map { _ in Shard() } }

    /// This meter, or nil if metering is off.
    var whereNeeded: UsageMeter? { self.isOn.load(ordering: .relaxed) ? self : nil }

    package func turnOn() { self.isOn.store(true, ordering: .relaxed) }

    /// - Parameter user: nil for a follower.
    func count(_ usage: Usage, of partition: Partition, user: String?, on loop: ServingLoop) {
        self.shards[loop.index % self.shards.count].add(usage, of: partition, user: user)
    }

    /// Counts bytes of a topic's table.
    func count(_ usage: Usage, ofTable topic: TopicImage, user: String) {
        let key = UsageKey(user: user, topicID: topic.id)
        self.shards[0].counts.withLock { _ = $0.add(usage, to: key, topic: topic.name) }
    }

    /// Counts a batch whose request is answered.
    ///
    /// A batch may survive an error, such as a timeout of 0. This broker then counts it when its own replica shows that it is
    /// committed. If an idempotent producer sends it again, the leader acknowledges the repetition and does not count it.
    func answered(_ batch: AppendedBatch, isAcknowledged: Bool, user: String, on loop: ServingLoop) {
        guard !isAcknowledged else {
            return self.count(Usage(bytesIn: Int64(batch.byteCount)), of: batch.partition, user: user, on: loop)
        }
        let isDue = self.unacknowledged.withLock { waiting in
            guard waiting.batches.count < Self.unacknowledgedMax else { return false }
            waiting.batches.append(UnacknowledgedBatch(batch: batch, user: user))
            return waiting.batches.count >= waiting.settlingCount
        }
        if isDue { self.settle(isReading: false) }
    }

    /// Everything that was counted since the previous call.
    package func takeCounts() -> [UsageCounts] {
        self.settle(isReading: true)
        return self.shards.map { $0.counts.withLock { exchange(&$0, with: UsageCounts()) } }
    }

    /// Counts the unacknowledged batches that are committed by now, and forgets those that were truncated.
    private func settle(isReading: Bool) {
        var open: [UnacknowledgedBatch] = []
        for var entry in self.unacknowledged.withLock({ exchange(&$0, with: Unacknowledged()) }).batches {
            let batch = entry.batch
            let replica = batch.partition.figures
            if isReading { entry.readingsLeft -= 1 }
            if replica.highWatermark <= batch.baseOffset {
                if entry.readingsLeft > 0 { open.append(entry) }
            } else if batch.partition.leads(since: batch.epoch)
                || replica.epochs.last(where: { $0.startOffset <= batch.baseOffset })?.epoch == batch.epoch
            {
                // A leader truncates nothing, but its epochs no longer cover the records that it has deleted.
                self.shards[0].add(Usage(bytesIn: Int64(batch.byteCount)), of: batch.partition, user: entry.user)
            }
        }
        self.unacknowledged.withLock { waiting in
            waiting.batches += open
            waiting.settlingCount = max(waiting.settlingCount, 2 * waiting.batches.count)
        }
    }
}
