package import Core
package import Log
package import Replication
package import Synchronization
package import Wire

/// Tells the writer of the broker's write-ahead log which cloud partitions have new records, and tells them when it is
/// behind.
package final class WriteAheadInbox: Sendable {
    /// Whether `apus.cloud.pending.bytes` wait for the store.
    package let isFull = Atomic(false)
    private let isHurried = Atomic(false)
    private let partitions = Mutex<[TopicIDPartition]>([])
    private let observer = Mutex(Observer())

    private struct Observer {
        var wake: @Sendable () -> Void = {}
    }

    package init() {}

    /// - Parameter wake: called on any thread when the inbox stops being empty.
    package func observe(_ wake: @escaping @Sendable () -> Void) { self.observer.withLock { $0.wake = wake } }

    func add(_ partition: TopicIDPartition) {
        let wasEmpty = self.partitions.withLock { partitions in
            partitions.append(partition)
            return partitions.count == 1
        }
        if wasEmpty { self.observer.withLock { $0.wake }() }
    }

    fileprivate func hurry() {
        if !self.isHurried.exchange(true, ordering: .acquiringAndReleasing) { self.observer.withLock { $0.wake }() }
    }

    /// Whether an early object was requested since the last call. The next `take` has the records that need it.
    package func takeHurry() -> Bool { self.isHurried.exchange(false, ordering: .acquiringAndReleasing) }

    /// Empties the inbox, and returns the partitions with new records.
    package func take() -> [TopicIDPartition] {
        self.partitions.withLock { partitions in
            defer { partitions = [] }
            return partitions
        }
    }
}

/// The leader of a cloud partition in one epoch. Its flush is a write to the write-ahead log.
struct WriteAheadTerm: Sendable {
    let epoch: LeaderEpoch
    let inbox: WriteAheadInbox
    /// The appends that the writer has not taken yet.
    fileprivate var appends: [WriteAheadWriter.Append] = []

    /// Appends are joined up to this size. An object can only end where one of them does.
    fileprivate static let appendBytes = 256 << 10
}

extension Partition {
    /// How often batches are read before they count as damaged, because a read can be wrong although the file is not.
    private static let readAttempts = 3

    /// Until when requests may wait for the takeover; nil if there is none, or if it has taken too long. An error would
    /// send their clients into a backoff that is longer than most takeovers.
    package func takeoverDeadline(now: Instant) -> Instant? {
        self.withState { $0.log.isFailed ? nil : $0.agreement.takeoverDeadline(now: now) }
    }

    /// Wakes `waiter` like a fetch when the takeover has ended in any way, and possibly earlier.
    ///
    /// - Returns: nil if there is no `takeoverDeadline`, or if too many requests wait.
    package func awaitTakeover(_ waiter: FetchWaiterID, now: Instant) -> FetchWaitToken? {
        self.withState { state in
            guard !state.log.isFailed, state.agreement.takeoverDeadline(now: now) != nil else { return nil }
            // No append reaches this offset, and every change of the role wakes the fetches below the highest one.
            return state.replica.awaitFetch(waiter, isolation: .highWatermark, offset: Offset(.max - 1))
        }
    }

    /// Makes the appends of `epoch` wait for the write-ahead log. Must be called before the replica becomes leader.
    package func beginWriteAhead(in epoch: LeaderEpoch, inbox: WriteAheadInbox) {
        self.withState { if $0.isHeld(in: epoch) { $0.writeAhead = WriteAheadTerm(epoch: epoch, inbox: inbox) } }
    }

    /// Whether the replica leads in `epoch` and writes to the write-ahead log.
    package func writesAhead(in epoch: LeaderEpoch) -> Bool { self.withState { $0.writesAhead(in: epoch) } }

    /// Requests an early object for the records that the inbox was told of.
    package func hurryWriteAhead() { self.withState { $0.writeAhead?.inbox }?.hurry() }

    /// The appends since the last call; none if the term has ended.
    package func takeAppends(of epoch: LeaderEpoch) -> [WriteAheadWriter.Append] {
        self.withState { state in
            guard state.writesAhead(in: epoch) else { return [] }
            defer { state.writeAhead?.appends = [] }
            return state.writeAhead?.appends ?? []
        }
    }

    /// The records below `endOffset` are confirmed. Advances the high watermark and completes the requests that wait.
    package func writeAheadConfirmed(upTo endOffset: Offset, in epoch: LeaderEpoch, now: Instant) {
        self.change { state, effects in
            if state.writesAhead(in: epoch) { state.replica.flushed(upTo: endOffset, now: now, effects: &effects) }
        }
    }

    /// Reads and checks the batches of a chunk, with one result for each segment. May block on the disk.
    ///
    /// Batches that the local log no longer has are left out, because a confirmed manifest has them.
    ///
    /// - Returns: nil if the term has ended.
    package func read(_ chunk: WriteAheadRange) throws(LogError) -> [WriteAheadChunk]? {
        var chunks: [WriteAheadChunk] = []
        var (offset, attempts) = (chunk.offsets.lowerBound, 0)
        while true {
            let plan = self.withState { [offset] state -> (start: Offset, read: DeferredRead?, committed: Offset)? in
                guard state.writesAhead(in: chunk.term.epoch) else { return nil }
                let start = max(offset, state.log.storedStartOffset)
                let read = state.log.planStoredRead(from: start, maxBytes: chunk.byteCount)
                return (start, read, state.replica.highWatermark)
            }
            guard let plan else { return nil }
            guard plan.start < chunk.offsets.upperBound else { return chunks }
            do throws(LogError) {
                var read = try self.perform(plan.read, of: plan.start..<chunk.offsets.upperBound, in: chunk.term.epoch)
                read.highWatermark = plan.committed
                chunks.append(read)
                (offset, attempts) = (read.offsets.upperBound, 0)
            } catch {
                attempts += 1
                if attempts == Self.readAttempts { throw error }
            }
        }
    }

    /// Ends the service of a leader whose log cannot be read. Clients retry at the leader of the next epoch.
    ///
    /// - Parameter failure: if given, the log directory fails too.
    /// - Returns: false if the replica does not lead in `epoch`.
    package func resign(_ epoch: LeaderEpoch, failure: LogError?) -> Bool {
        self.change { state, effects in
            guard state.leads(in: epoch) else { return false }
            if let failure {
                _ = state.fail(LogError(.storage, failure.message), effects: &effects)
            } else {
                state.agreement.stopped()
                state.replica.stopped(refusal: .notLeaderOrFollower, effects: &effects)
            }
            return true
        }
    }

    /// The valid batches at the start of `offsets`, at least one.
    private func perform(
        _ read: DeferredRead?, of offsets: Range<Offset>, in epoch: LeaderEpoch
    ) throws(LogError) -> WriteAheadChunk {
        let bytes = try read?.perform().region?.contents() ?? .empty
        let run = BatchRun(bytes, of: epoch, within: offsets)
        guard run.byteCount > 0 else {
            throw LogError(.corruptFile, "the batch of \(self.topicPartition) at \(offsets.lowerBound) is damaged")
        }
        return WriteAheadChunk(
            partition: self.id, leaderEpoch: epoch, offsets: offsets.lowerBound..<run.endOffset,
            batches: bytes[0..<run.byteCount])
    }
}

extension Partition.State {
    func writesAhead(in epoch: LeaderEpoch) -> Bool {
        self.writeAhead?.epoch == epoch && self.replica.leaderEpoch == epoch && self.replica.isLeader
    }

    /// Why the leader of a cloud partition appends nothing now, or `noError`.
    ///
    /// - Parameter isMarker: transaction markers are small and end transactions, so they do not wait for room.
    func writeAheadAdmission(isMarker: Bool) -> ErrorCode {
        guard let term = self.writeAhead, term.epoch == self.replica.leaderEpoch else { return .notLeaderOrFollower }
        return !isMarker && term.inbox.isFull.load(ordering: .relaxed) ? .notEnoughReplicas : .noError
    }

    /// Holds back the high watermark until the write-ahead log has the batch that was just appended. Must be called
    /// before `PartitionReplica.appended`.
    ///
    /// - Returns: the inbox if it must be told of the partition.
    mutating func noteWriteAhead(byteCount: Int) -> WriteAheadInbox? {
        let end = self.log.logEndOffset
        guard end > self.replica.log.endOffset, var term = self.writeAhead else { return nil }
        self.writeAhead = nil
        defer { self.writeAhead = term }
        self.replica.flushOwed(upTo: end)
        let last = term.appends.last
        if let last, last.byteCount < WriteAheadTerm.appendBytes {
            term.appends[term.appends.count - 1] = .init(endOffset: end, byteCount: last.byteCount + byteCount)
        } else {
            term.appends.append(.init(endOffset: end, byteCount: byteCount))
        }
        return last == nil ? term.inbox : nil
    }
}
