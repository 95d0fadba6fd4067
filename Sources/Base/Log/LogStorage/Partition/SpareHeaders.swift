import Core
import Wire

/// Tells the empty batches that a log needs from those that readers must not get.
///
/// Kafka's compaction keeps the header of an emptied batch only for a producer's latest batch and at the end of the compacted
/// part. A log can have more: one at the end of every segment if its `CompactionGaps` name no limit for them, and those
/// that a follower copied from its leader. Some clients stop or loop at a response that has nothing else, so reads leave them
/// out until the next compaction removes them.
struct SpareHeaders: Sendable {
    let compactedEnd: Offset
    let producers: ProducerStateTable

    func contains(_ batch: StoredBatch) -> Bool {
        guard let header = batch.header, header.recordCount == 0, header.nextOffset != self.compactedEnd else {
            return false
        }
        return !header.isLatest(of: self.producers[header.producerID].map { ($0.epoch, $0.batches.last?.lastOffset) })
    }
}

extension RecordBatchHeader {
    /// Whether the state of the batch's producer would be rebuilt from this batch.
    ///
    /// - Parameter producer: the producer's epoch, and the last offset of its latest batch if it has one in that epoch.
    func isLatest(of producer: (epoch: ProducerEpoch, lastOffset: Offset?)?) -> Bool {
        guard self.hasProducerID, let producer else { return false }
        if let lastOffset = producer.lastOffset { return self.lastOffset == lastOffset }
        return self.isControl && self.producerEpoch == producer.epoch
    }
}
