package import Core

/// A partition that a producer writes to. It has the batches in order; the first one may be in flight. Only on the
/// loop.
package final class ProducerPartition {
    package let topic: String
    package let index: PartitionIndex
    package var batches: [ProducerBatch] = []
    /// Whether the first batch is in flight.
    package var isInFlight = false
    /// Whether the partition is in the producer's list of partitions with batches to send.
    var isActive = false
    /// Nothing is sent before this time.
    package var retryAt: Instant?
    var identity: ProducerIdentity?
    /// The epoch in which the leader rejected a batch. It gets no other batch until a newer epoch is known or some time
    /// has passed.
    var refusedEpoch: LeaderEpoch?
    /// The expected size of the next batch.
    private(set) var bytesExpected = 4096

    package init(topic: String, index: PartitionIndex) {
        self.topic = topic
        self.index = index
    }

    /// The batch for a record of `bytes`, or nil if a new one is needed.
    package func openBatch(for bytes: Int, limit: Int) -> ProducerBatch? {
        guard let last = self.batches.last, !last.isClosed else { return nil }
        if last.bytes + bytes + ProducerBatch.recordOverhead <= limit { return last }
        self.close(last)
        return nil
    }

    package func close(_ batch: ProducerBatch) {
        batch.isClosed = true
        self.bytesExpected = max(4096, batch.bytes)
    }

    /// When the first batch can be sent: immediately if it is closed, otherwise after the linger time; nil if there is
    /// none.
    package func due(linger: Interval) -> Instant? {
        guard let first = self.batches.first, !self.isInFlight else { return nil }
        let ready = first.isClosed || linger <= .zero ? first.began : first.began + linger
        return self.retryAt.map { max($0, ready) } ?? ready
    }
}

/// The producer id and epoch of a partition's batches, and the next sequence number.
///
/// Brokers track sequence numbers by partition, so one partition can use a newer epoch than the others.
package struct ProducerIdentity: Hashable, Sendable {
    package private(set) var id: ProducerID
    package private(set) var epoch: ProducerEpoch = 0
    package private(set) var nextSequence: SequenceNumber = 0

    /// Advances the sequence number after `count` records were stored.
    package mutating func advance(by count: Int32) {
        self.nextSequence = self.nextSequence.advanced(by: count)
    }

    /// The next epoch, with sequence numbers from 0; nil if the epochs of this id are used up.
    package var successor: ProducerIdentity? {
        guard self.epoch < ProducerEpoch(Int16.max - 1) else { return nil }
        return ProducerIdentity(id: self.id, epoch: self.epoch + 1)
    }
}
