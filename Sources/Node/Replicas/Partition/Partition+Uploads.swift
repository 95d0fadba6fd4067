package import ApusCore
package import LogStorage
import Replication
package import StoredObjects
package import Tiering

/// What the leader of a tiered or cloud partition reads from its log for the store.
extension Partition {
    /// The bytes that this replica should have uploaded by now: those of a tiered leader's closed segments. The active
    /// segment, and the log of a cloud topic, may grow for hours before their upload is due.
    package var uploadBacklog: Int64 {
        self.withState { state in
            guard state.policy.log.storage == .tiered, !state.policy.log.isUploadDisabled, state.replica.isLeader
            else { return 0 }
            let log = state.localLog
            let uploaded = max(state.remote?.endOffset ?? 0, log.logStartOffset)
            return log.segments.dropLast().reduce(0) {
                $0 + ($1.offsets.upperBound > uploaded ? Int64($1.byteCount) : 0)
            }
        }
    }

    /// The log and the configs of a leader, held or not; nil if the replica does not lead in `epoch`.
    ///
    /// - Parameters:
    ///   - store: the identity of the store.
    ///   - isLocal: whether the caller takes the topic for a local one. The result is nil if the replica does not.
    package func tierView(in epoch: LeaderEpoch, store: KafkaUUID, isLocal: Bool) -> (
        log: LocalLog, policy: TierPolicy
    )? {
        self.withState { state in
            let isCurrent = state.leads(in: epoch) && (state.policy.log.storage == .local) == isLocal
            return isCurrent ? (state.localLog(in: store), state.tierPolicy) : nil
        }
    }

    /// Whether the records below `offset` survive a power loss.
    package func isFlushed(upTo offset: Offset) -> Bool { self.withState { $0.log.recoveryPoint >= offset } }

    /// Reads records as objects that continue `draft`. Blocks on the disk. It begins no further object after `bytesMax`.
    ///
    /// - Returns: nil if the replica does not lead in `epoch`, or if the log has changed meanwhile.
    package func readUpload(
        of offsets: Range<Offset>, after draft: Manifest, in epoch: LeaderEpoch, bytesMax: Int, time: Timestamp
    ) throws(LogError) -> UploadTicket.Upload? {
        let ticket = self.withState { state in
            state.leads(in: epoch) ? state.log.prepareUpload(of: offsets, after: draft, bytesMax: bytesMax) : nil
        }
        guard let ticket else { return nil }
        let result = Result { () throws(LogError) in try ticket.perform(now: time) }
        return self.withState { $0.log.isCurrent(ticket) && !$0.isRetired } ? try result.get() : nil
    }

    /// The compaction that is due for the segments of `manifest`; nil if none is, or the replica does not lead in `epoch`.
    package func prepareCompaction(of manifest: Manifest, in epoch: LeaderEpoch, time: Timestamp) -> RemoteCompaction
        .Ticket?
    {
        self.withState { state in
            guard state.leads(in: epoch) else { return nil }
            return state.log.prepareCompaction(of: manifest, lastStableOffset: state.lastStableOffset, now: time)
        }
    }
}
