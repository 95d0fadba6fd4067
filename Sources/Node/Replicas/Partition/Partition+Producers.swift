package import Core
import Log
import Metadata
package import Wire

extension Partition {
    /// How late a retry can be: three times the default delivery timeout of librdkafka, which is longer than Java's.
    package static let retryAgeMaxMs: Int64 = 900_000

    /// The number of producers that have written to the log or are expected to.
    package var producerCount: Int { self.withState { $0.log.trackedProducerCount } }

    /// Whether a follower that starts at `offset` misses a batch that may be retried. A follower that continues from the
    /// object store gets the producers there.
    func losesProducers(skippingTo offset: Offset) -> Bool {
        self.withState { state -> Bool in !state.log.hasRemoteRecords && state.log.expectsRetry(before: offset) }
    }

    /// Removes producers that have been idle for `producer.id.expiration.ms`.
    func expireProducers(now: Timestamp) {
        self.withState { state in
            // A mirror can copy the producers of weeks within an hour, and its followers are in sync meanwhile.
            if state.policy.writers == .mirror { state.log.noteUndatedBatches() }
            state.log.removeExpiredProducers(now: now)
        }
    }

    /// Notes a client's batch that cannot be appended yet, so that the later batches of a new producer do not overtake it.
    package func expect(_ header: RecordBatchHeader, time: Timestamp) {
        self.withState { $0.expect(header, time: time) }
    }
}

extension Partition.State {
    /// Whether the producer of a client's batch is known, or the limits allow another one.
    func hasRoom(forProducerOf header: RecordBatchHeader) -> Bool {
        !header.hasProducerID || !self.policy.producerLimits.isReached(by: self.log.trackedProducerCount)
            || self.log.tracks(header.producerID)
    }

    /// Whether a batch may be the retry of one that an earlier leader deleted before this replica could copy it.
    ///
    /// Such a batch is older than the restart of the log, and its producer is unknown. A delayed first attempt looks the same,
    /// so a refusal could lose records.
    func mayHaveForgotten(_ header: RecordBatchHeader, time: Timestamp) -> Bool {
        guard let forgottenAt = self.producersForgottenAt, header.baseTimestamp <= forgottenAt else { return false }
        let oldest: Int64 = time.rawValue - Partition.retryAgeMaxMs
        guard header.hasProducerID, header.baseTimestamp.rawValue >= oldest else { return false }
        // The skipped batches were stored before the first copied one. This spares most moves of replicas a finding.
        if let first = self.log.knownFirstTimestamp, first.rawValue < oldest { return false }
        return self.log.producerStates[header.producerID] == nil
    }

    /// Whether an earlier batch of an unknown producer may be in flight to a former leader. Its retry could never follow this one.
    ///
    /// Producers retry in order, so a batch that was refused once overtakes nothing. A transaction fails without all its batches.
    func mayOvertake(_ header: RecordBatchHeader) -> Bool {
        header.hasProducerID && !header.isTransactional && header.baseSequence.rawValue > 0
            && !self.log.tracks(header.producerID)
    }

    func expect(_ header: RecordBatchHeader, time: Timestamp) {
        guard self.hasRoom(forProducerOf: header) else { return }
        let count = self.log.trackedProducerCount
        self.log.expect(header, now: time)
        self.policy.producerLimits.tally.add(self.log.trackedProducerCount - count)
    }
}
