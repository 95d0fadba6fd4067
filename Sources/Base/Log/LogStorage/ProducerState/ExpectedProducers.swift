import Core
import Wire

/// Producers that have sent a batch to a log, but have none in it yet.
///
/// An unknown producer may begin with any sequence number. If its first batch is refused and the second one is written, the
/// retry of the first is out of order for ever. So the lowest sequence number that the producer has sent must be written
/// first. Kept in memory only, like Kafka's `VerificationStateEntry`.
struct ExpectedProducers: Sendable {
    private struct First: Sendable {
        var epoch: ProducerEpoch
        var sequence: SequenceNumber
        var notedAt: Timestamp
    }

    private var firsts: [ProducerID: First] = [:]

    var count: Int { self.firsts.count }

    func contains(_ producer: ProducerID) -> Bool { self.firsts[producer] != nil }

    /// Notes a batch that is not written yet. A new epoch starts its sequence numbers again.
    mutating func note(_ header: RecordBatchHeader, now: Timestamp) {
        if let known = self.firsts[header.producerID] {
            let isEarlier =
                header.producerEpoch == known.epoch && header.baseSequence.rawValue < known.sequence.rawValue
            guard isEarlier || header.producerEpoch > known.epoch else { return }
        }
        self.firsts[header.producerID] = First(epoch: header.producerEpoch, sequence: header.baseSequence, notedAt: now)
    }

    /// Whether the producer has sent an earlier batch that is not written.
    func isPremature(_ header: RecordBatchHeader) -> Bool {
        guard !self.firsts.isEmpty, let first = self.firsts[header.producerID] else { return false }
        return header.producerEpoch <= first.epoch && header.baseSequence.rawValue > first.sequence.rawValue
    }

    /// The log has a batch or marker of the producer, which determines its next sequence number.
    mutating func remove(_ producer: ProducerID) {
        if !self.firsts.isEmpty { self.firsts[producer] = nil }
    }

    mutating func removeExpired(now: Timestamp, expirationMs: Int64) {
        self.firsts = self.firsts.filter { now.rawValue &- $0.value.notedAt.rawValue < expirationMs }
    }
}
