import Core
import Log
import Replication
import Synchronization

/// The running compaction of a partition's log, if any. Only one thread works on it at a time. Ending it waits for the
/// current step, after which no temporary files are in use.
final class PartitionCompaction: Sendable {
    private struct State {
        var pass: CompactionPass?
        /// The log is closed or will be deleted.
        var isOver = false
    }

    private let state = Mutex(State())

    /// - Parameter secret: see `CompactionPass`.
    func begin(_ ticket: CompactionTicket, memory: CompactionMemory, secret: (UInt64, UInt64)) {
        self.state.withLock { state in
            guard !state.isOver else { return }
            state.pass = CompactionPass(ticket, memory: memory, secret: secret)
        }
    }

    /// Calls `body` with the pass. Returns nil if there is none any more.
    func withPass<Result: Sendable, Failure: Error>(
        _ body: (CompactionPass) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        try self.state.withLock { (state) throws(Failure) in
            guard let pass = state.pass else { return nil }
            return try body(pass)
        }
    }

    /// Ends the pass. With `forGood`, no new one can start.
    func end(forGood: Bool) {
        self.state.withLock { state in
            let pass = state.pass
            state.pass = nil
            if forGood { state.isOver = true }
            do {
                try pass?.discard()
            } catch {
                // The remaining temporary files are deleted when the log is opened, and overwritten by the next
                // compaction.
                return
            }
        }
    }
}

/// The result of a compaction step.
enum CompactionStep: Sendable {
    /// The compaction continues. The step read and wrote this many bytes.
    case goesOn(bytes: Int, isBehind: Bool)
    case isFinished(CompactionFigures)
    /// The log was closed or truncated meanwhile, or is no longer compacted. This is not an error.
    case isOvertaken
}

extension Partition {
    /// The dirty part of the log; nil if the topic is not compacted or the log has failed. May block on the disk.
    func compactionNeed(time: Timestamp) throws(LogError) -> CompactionNeed? {
        while let read = self.withState({ $0.log.prepareFirstBatchRead(now: time) }) {
            let result = read.perform()
            try self.withState { (state) throws(LogError) in try state.log.complete(read, with: result) }
        }
        return self.withState { state -> CompactionNeed? in
            guard state.log.isCompactable, !state.policy.isTurning else { return nil }
            return state.log.compactionNeed(lastStableOffset: state.compactableEnd, now: time)
        }
    }

    /// Whether the log is compacted and has segments that retention would delete.
    func hasExpiredSegmentsToCompact(time: Timestamp) -> Bool {
        self.withState { state in
            state.log.isCompactable
                && state.log.expiredSegmentCount(now: time, highWatermark: state.expirableEnd) > 0
        }
    }

    /// Whether the log rejects all changes after an I/O error.
    var hasFailedLog: Bool { self.withState { $0.log.isFailed } }

    /// Starts a compaction. Returns false if there is nothing to compact. Blocks on the disk.
    ///
    /// - Parameters:
    ///   - durableEnd: the recovery point in the checkpoint file of the log directory.
    ///   - secret: see `CompactionPass`.
    func beginCompaction(
        durableEnd: Offset, memory: CompactionMemory, secret: (UInt64, UInt64), time: Timestamp
    ) throws(LogError) -> Bool {
        let ticket = self.withState { state -> CompactionTicket? in
            guard !state.policy.isTurning else { return nil }
            return state.log.prepareCompaction(
                lastStableOffset: state.compactableEnd, durableEnd: durableEnd, now: time)
        }
        guard let ticket else { return false }
        // The pass writes files by path, and queued changes may still use the same paths.
        try self.settle()
        self.compaction.begin(ticket, memory: memory, secret: secret)
        return true
    }

    /// Continues the compaction for about `bytesMax` bytes. Blocks on the disk. The partition's lock is held only while
    /// a finished segment replaces old ones.
    ///
    /// After a crash at any point, either the old segments or the new one are complete. When a step has returned, the
    /// new segments survive a power loss. If it throws, the compaction has ended.
    func compactFurther(bytesMax: Int) throws(LogError) -> CompactionStep {
        do throws(LogError) {
            let step = try self.compaction.withPass { (pass) throws(LogError) in
                try self.goOn(with: pass, bytesMax: bytesMax)
            }
            if let step, case .goesOn = step { return step }
            self.compaction.end(forGood: false)
            return step ?? .isOvertaken
        } catch {
            self.compaction.end(forGood: false)
            throw error
        }
    }

    private func goOn(with pass: CompactionPass, bytesMax: Int) throws(LogError) -> CompactionStep {
        let ticket = pass.ticket
        try self.requireRoomForCopies()
        let progress: CompactionProgress
        do throws(LogError) {
            progress = try pass.step(bytesMax: bytesMax)
        } catch {
            // Data that was truncated or deleted while it was being read looks corrupt.
            guard self.withState({ $0.log.isCurrent(ticket) }) else { return .isOvertaken }
            throw error
        }
        // Not `bytesMax`, or a small log would use up the room that is left.
        self.writer?.space.take(progress.bytes)
        if let replacement = progress.replacement {
            guard try self.withState({ (state) throws(LogError) in try state.log.replace(replacement) }) else {
                return .isOvertaken
            }
            pass.replaced()
            try self.settle()
            try replacement.synchronize()
        }
        guard progress.isFinished else {
            let (isCurrent, logEndOffset) = self.withState { ($0.log.isCurrent(ticket), $0.log.logEndOffset) }
            guard isCurrent else { return .isOvertaken }
            return .goesOn(bytes: progress.bytes, isBehind: pass.isBehind(logEndOffset: logEndOffset))
        }
        let outcome = pass.outcome
        try self.withTruncationLock { (_) throws(LogError) -> Void in
            guard self.withState({ $0.log.complete(outcome) }) else { return }
            try outcome.writeRanges()
        }
        // A start can only miss the transaction indexes of the new segments once they are listed.
        if self.withState({ $0.log.hasUnlistedTransactionIndexes }) { try self.flush() }
        return .isFinished(pass.figures)
    }

    /// Ends the compaction permanently, before the log is closed or deleted. Waits for the current step.
    func endCompaction() {
        self.compaction.end(forGood: true)
    }
}
