package import Core
package import Wire

/// A fetched batch. Its bytes are part of the received response, which it retains.
package struct FetchedBatch: Sendable {
    package var topic: String
    package var partition: PartitionIndex
    /// The broker that sent it: the leader or a follower.
    package var node: NodeID
    package var batch: RecordBatchView
    /// Records before this offset were not requested. A batch may begin with some.
    package var firstOffset: Offset
    /// The high watermark.
    package var highWatermark: Offset

    /// The offset after the last record.
    package var nextOffset: Offset { self.batch.header.nextOffset }
}

/// An event of a consumer other than a batch.
package enum ConsumerEvent: Hashable, Sendable {
    /// The leader returned the offset of the start position.
    case began(at: Offset)
    /// All records below `offset` were delivered, and there were no more at the time of the fetch.
    case reachedEnd(Offset)
    /// The position was out of range. The consumer continues as configured.
    case reset(from: Offset)
    /// The position was out of range, and the configuration does not allow continuing.
    case outOfRange(Offset)
    /// The log was truncated. Delivered records from `to` on no longer exist.
    case truncated(from: Offset, to: Offset)
    /// The consumer has stopped reading this partition.
    case failed(ClientError)
}

/// Receives the batches and events of a consumer on its loop.
package protocol ConsumerHandler: AnyObject, Sendable {
    func received(_ batch: FetchedBatch)

    func noticed(_ event: ConsumerEvent, topic: String, partition: PartitionIndex)
}
