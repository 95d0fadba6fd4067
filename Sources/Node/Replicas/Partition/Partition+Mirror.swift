package import Core
import Log
import Metadata
package import Replication
import Wire

/// The leader of a mirror partition. Its records come from the source with their offsets; its followers copy as always.
extension Partition {
    /// Nil unless this replica leads the mirror in `epoch`.
    package func mirroredLog(in epoch: LeaderEpoch) -> MirroredLog? {
        self.withState { state in
            guard state.leadsMirror(in: epoch) else { return nil }
            var log = MirroredLog(
                bounds: state.bounds, highWatermark: state.replica.highWatermark,
                openTransaction: state.log.producerStates.firstUndecidedOffset,
                refusal: state.mirrorAdmission(self.writer))
            log.openProducers = state.log.producerStates.undecidedProducers
            for id in log.openProducers { log.openEpochs[id] = state.log.producerStates[id]?.epoch }
            return log
        }
    }

    /// Appends batches that have their offsets and `epoch`, if the log still ends at `endOffset`. They have the durability of
    /// `append`. Nothing is appended below `min.insync.replicas`.
    package func append(
        mirrored batches: ByteSlice, after endOffset: Offset, in epoch: LeaderEpoch, now: Instant, time: Timestamp
    ) -> AppendReply {
        self.change { state, effects in
            var reply = state.reply()
            let isCurrent = state.leadsMirror(in: epoch) && state.log.logEndOffset == endOffset
            reply.error = isCurrent ? state.mirrorAdmission(self.writer) : .notLeaderOrFollower
            guard reply.error == .noError else { return reply }
            do throws(LogError) {
                state.prepareAppend(to: self, time: time)
                let result = try state.log.appendAsFollower(batches, now: time)
                effects.urgency = .immediate
                state.appended(
                    result, byteCount: batches.count, writer: self.writer, reply: &reply, now: now, effects: &effects)
            } catch {
                reply.error = state.fail(error, effects: &effects)
            }
            return reply
        }
    }

    /// Advances the log start offset to the source's, with the durability of `deleteRecords`. If that offset is not
    /// committed yet, the start moves together with the high watermark, so that no consumer sees the records below it.
    package func followSourceStart(_ offset: Offset, in epoch: LeaderEpoch) {
        self.change { state, _ in
            guard state.leadsMirror(in: epoch) else { return }
            state.sourceStart = (offset: offset, epoch: epoch)
        }
    }
}

extension Partition.State {
    /// Advances the log start offset to `sourceStart`, as far as the records are committed and wait for no table.
    mutating func approachSourceStart(effects: inout ReplicaEffects) {
        guard let start = self.sourceStart else { return }
        self.sourceStart = nil
        guard self.leadsMirror(in: start.epoch) else { return }
        let end = self.expirableEnd
        do throws(LogError) {
            try self.advanceLogStart(to: min(start.offset, end), effects: &effects)
            if start.offset > end { self.sourceStart = start }
        } catch {
            _ = self.fail(error, effects: &effects)
        }
    }

    /// The end of the records whose local segments may go. A mirror learns of the source's start before it learns of a lowered
    /// retention, so it keeps the segments for `file.delete.delay.ms`, in which they can still enter the bin.
    mutating func deletableEnd(at time: Timestamp) -> Offset {
        let delay = self.policy.log.fileDeleteDelay.milliseconds
        guard self.policy.writers == .mirror, delay > 0 else { return self.expirableEnd }
        let seen = self.mirroredStart
        if seen.offset == seen.settled || time - seen.time >= delay {
            self.mirroredStart = (self.log.logStartOffset, time, settled: seen.offset)
        }
        return min(self.mirroredStart.settled, self.expirableEnd)
    }

    fileprivate func mirrorAdmission(_ writer: LogWriter?) -> ErrorCode {
        let isFull = self.policy.log.storage != .local && self.log.trackedProducerCount >= ObjectLimits.producerCountMax
        return isFull ? .throttlingQuotaExceeded : self.admission(requiredAcks: -1, isMarker: false, writer: writer)
    }

    fileprivate func leadsMirror(in epoch: LeaderEpoch) -> Bool {
        guard self.policy.writers == .mirror || self.policy.writers == .mirrorUntilPromoted else { return false }
        return !self.policy.isTurning && self.replica.isLeader && self.replica.leaderEpoch == epoch
    }
}
