package import Core
import Log
import Metadata
import Replication

/// The progress of deleting the records of a partition.
package struct DeletionReply: Equatable, Sendable {
    package var error: ErrorCode = .noError
    /// The log start offset that all live replicas must reach. The deletion is complete when `lowWatermark` has reached
    /// it.
    var requiredOffset: Offset = .unknown
    /// The lowest log start offset of all live replicas.
    package var lowWatermark: Offset = .unknown

    package init(error: ErrorCode = .noError) {
        self.error = error
    }

    package var isDone: Bool { self.error != .noError || self.lowWatermark >= self.requiredOffset }
}

extension Partition {
    /// The offset in a request that means the high watermark.
    private static let highWatermark: Offset = -1

    /// Advances the log start offset to `offset` on the leader. Retention deletes the segments below it.
    ///
    /// In a durable partition, the deletion survives a power loss when it is complete, and needs `min.insync.replicas`. In a
    /// cloud partition, it is complete when a confirmed manifest has it. Otherwise it survives a crash after the next checkpoint.
    package func deleteRecords(before offset: Offset) -> DeletionReply {
        // The new start may be the only change of the log.
        defer { self.afterWrite { _ in } }
        return self.change { state, effects in
            var reply = DeletionReply()
            reply.error = state.replica.refusal(currentLeaderEpoch: nil, leaderOnly: true)
            guard reply.error == .noError else { return reply }
            let policy = state.log.configuration.cleanupPolicy
            guard policy.contains(.delete) || !policy.contains(.compact), state.policy.writers == .clients else {
                reply.error = .policyViolation
                return reply
            }
            let start = offset == Self.highWatermark ? state.replica.highWatermark : offset
            guard start >= 0, start <= state.replica.highWatermark else {
                reply.error = .offsetOutOfRange
                return reply
            }
            if state.policy.log.isDurable { reply.error = state.replica.produceAdmission(requiredAcks: -1) }
            guard reply.error == .noError else { return reply }
            do throws(LogError) {
                try state.advanceLogStart(to: start, effects: &effects)
                reply.requiredOffset = start
                // The log of a follower that has not fetched yet starts at 0 or later. Its first fetch is not a change.
                reply.lowWatermark = max(state.lowWatermark ?? 0, 0)
            } catch {
                reply.error = state.fail(error, effects: &effects)
            }
            return reply
        }
    }

    /// The current progress of an earlier deletion.
    package func progress(of deletion: DeletionReply) -> DeletionReply {
        self.withState { state in
            var reply = deletion
            reply.error = state.replica.refusal(currentLeaderEpoch: nil, leaderOnly: true)
            reply.lowWatermark = state.lowWatermark ?? .unknown
            return reply
        }
    }
}
