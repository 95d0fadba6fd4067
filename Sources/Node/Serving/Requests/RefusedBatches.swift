package import Core
import Log
package import Wire

/// The batches of one connection that got an error which their producer will retry.
///
/// The producer may have sent the next batches already, and the cause may be gone when they arrive. They get the same error,
/// so that the log sees no gap (`docs/decisions/0016-producers-are-refused-not-forgotten.md`).
package struct RefusedBatches: Sendable {
    private struct Key: Hashable {
        /// Only a hash, because a request may name anything. A collision would cost one retry.
        var partition: Int
        var producer: ProducerID
    }

    private struct Refusal {
        var error: ErrorCode
        var epoch: ProducerEpoch
        var nextSequence: SequenceNumber
        /// How many more batches can have been in flight with the refused one.
        var followerCount: Int
    }

    private var refusals: [Key: Refusal] = [:]
    private var expiration = Instant.distantFuture

    /// Further refusals are not noted.
    private static let countMax = 4096
    /// The default of `request.timeout.ms`, after which a producer has given up what was in flight.
    private static let lifetime = Interval.seconds(30)

    /// Notes that a batch was not appended. Ignores errors after which producers do not send it again.
    package mutating func note(_ error: ErrorCode, of header: RecordBatchHeader, in partition: Int, now: Instant) {
        switch error {
        case .notLeaderOrFollower, .notEnoughReplicas, .kafkaStorageError, .unknownTopicOrPartition, .unknownTopicID:
            guard header.hasProducerID, self.refusals.count < Self.countMax else { return }
            self.refusals[Key(partition: partition, producer: header.producerID)] = Refusal(
                error: error, epoch: header.producerEpoch, nextSequence: header.lastSequence.advanced(by: 1),
                followerCount: ProducerEntry.batchCountMax - 1)
            self.expiration = now + Self.lifetime
        default: break
        }
    }

    /// The error for a batch that directly follows a refused one; nil if the batch may go to the log.
    package mutating func error(
        for header: RecordBatchHeader, in partition: @autoclosure () -> Int, now: Instant
    ) -> ErrorCode? {
        guard !self.refusals.isEmpty else { return nil }
        if now >= self.expiration { self.refusals = [:] }
        let key = Key(partition: partition(), producer: header.producerID)
        guard var refusal = self.refusals.removeValue(forKey: key), refusal.followerCount > 0,
            (refusal.epoch, refusal.nextSequence) == (header.producerEpoch, header.baseSequence)
        else { return nil }
        refusal.nextSequence = header.lastSequence.advanced(by: 1)
        refusal.followerCount -= 1
        self.refusals[key] = refusal
        return refusal.error
    }
}
