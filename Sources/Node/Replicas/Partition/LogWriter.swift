import Core
import Log
import Synchronization
import System

/// Commits the logs on one disk, and limits the memory of their records. Thread-safe.
package final class LogWriter: Sendable {
    private typealias Queue = WriteQueue<Partition, Waiter>

    /// Spares an allocation, like `QueuedWork`.
    private struct Waiter {
        let body: @Sendable (_ isWritten: Bool) -> Void
    }

    private struct State {
        var queue = Queue()
        /// The followers that have dropped a response for lack of room.
        var parked: [(byteCount: Int, resume: @Sendable () -> Void)] = []
        /// The bytes that parked followers may append although there is no room. Negative if they have taken more.
        var followerCredit = 0
        var keeping = KeepingLogs<Partition>()
        var pings: [@Sendable () -> Void] = []
    }

    /// The threads for single logs, for the rounds of the journal, and for its checkpoints.
    typealias Pools = (writes: BlockingPool, journal: BlockingPool, upkeep: BlockingPool)

    /// The workers that the queue asks for.
    private struct Workers {
        let forTurns: Bool
        let forRounds: Bool

        init(for queue: inout Queue) {
            self.forTurns = queue.needsWorker()
            self.forRounds = queue.needsRoundWorker()
        }
    }

    /// Above this size of unwritten records in a log, the sender must wait for the write.
    private static let logBytesMax = 2 << 20
    /// How often `tick` must be called.
    static let tickInterval = Interval.seconds(1)

    /// The room on the disk, which every queued record takes.
    let space = DiskSpace()
    /// Above this size of unwritten records on the disk, the sender must wait for the write.
    private let diskBytesMax: Int
    /// Each new connection may append once more, so leaders refuse records above this size.
    private let refusalBytes: Int
    /// The limit for the written batches that logs keep in memory.
    private var keptBytesMax: Int { 2 * self.diskBytesMax }
    private let pools: Pools
    private let clock: NodeClock
    private let dataLoops: [EventLoop]
    private let state = Mutex(State())
    /// The queue's count, to be read without the lock.
    private let byteCount = Atomic(0)

    /// - Parameter memoryBytes: the disk's share of the memory for unwritten records.
    init(pools: Pools, memoryBytes: Int = .max, clock: NodeClock, dataLoops: [EventLoop] = []) {
        self.refusalBytes = min(256 << 20, memoryBytes)
        self.diskBytesMax = min(16 << 20, self.refusalBytes / 4)
        self.dataLoops = dataLoops
        self.pools = pools
        self.clock = clock
    }

    /// Has the partition committed, and then calls `body`.
    func add(
        _ partition: Partition, byteCount: Int, lane: WriteLane,
        then body: (@Sendable (_ isWritten: Bool) -> Void)? = nil
    ) {
        self.space.take(byteCount)
        let workers = self.state.withLock { state in
            state.queue.add(partition, byteCount: byteCount, lane: lane, waiter: body.map(Waiter.init))
            self.byteCount.store(state.queue.byteCount, ordering: .relaxed)
            return Workers(for: &state.queue)
        }
        guard workers.forTurns || workers.forRounds else { return }
        guard byteCount <= Queue.smallBytesMax, let loop = self.dataLoops.first(where: \.isInEventLoop) else {
            return self.start(workers)
        }
        // The small appends of this iteration share one wake-up.
        loop.execute { self.start(workers) }
    }

    /// Calls `body` when any write ends, or at once if there is none. So a hung disk delays `body`, but a backlog does not.
    package func ping(_ body: @escaping @Sendable () -> Void) {
        let isIdle = self.state.withLock { state in
            if !state.queue.isIdle { state.pings.append(body) }
            return state.queue.isIdle
        }
        if isIdle { body() }
    }

    // Only a stopped pool refuses a worker. Closing a log performs its changes.
    private func start(_ workers: Workers) {
        if workers.forTurns { self.startWorker() }
        if workers.forRounds { self.pools.journal.submit { self.writeRounds() } }
    }

    private func startWorker() {
        self.pools.writes.submit {
            self.state.withLock { $0.queue.workerBegan() }
            while let (turn, needsWorker) = self.state.withLock({ $0.queue.next() }) {
                if needsWorker { self.startWorker() }
                self.write([turn], mayJournal: false)
                // In virtual time, other events run only between jobs.
                if self.clock.host != nil { return self.startWorkers() }
                if self.state.withLock({ $0.queue.needsRoundWorker() }) {
                    self.pools.journal.submit { self.writeRounds() }
                }
            }
        }
    }

    private func startWorkers() { self.start(self.state.withLock { Workers(for: &$0.queue) }) }

    private func writeRounds() {
        while true {
            let (turns, needsWorker) = self.state.withLock { ($0.queue.nextRound(), $0.queue.needsWorker()) }
            if needsWorker { self.startWorker() }
            guard !turns.isEmpty else { return }
            self.write(turns, mayJournal: true)
            guard self.clock.host != nil else { continue }
            self.state.withLock { $0.queue.pauseRounds() }
            return self.startWorkers()
        }
    }

    /// The first log that finishes commits the journal for all. A partition reports its own failure.
    private func write(_ turns: [Queue.Turn], mayJournal: Bool) {
        let commits = turns.map { turn in
            Result { () throws(LogError) in
                try turn.log.beginCommit(mayJournal: mayJournal, callBytesMax: turn.callBytesMax)
            }
        }
        var isJournalCommitted = false
        for (turn, commit) in zip(turns, commits) {
            do throws(LogError) {
                let commit = try commit.get()
                let began = commit.usesJournal && !isJournalCommitted ? self.clock.monotonic : nil
                let (keptByteCount, checkpoint) = try turn.log.finish(commit, now: self.clock.monotonic)
                if let began {
                    isJournalCommitted = true
                    self.journalCommitted(for: turns, since: began)
                }
                if let checkpoint { self.pools.upkeep.enqueue { checkpoint.perform() } }
                self.finished(turn, isWritten: true, keptByteCount: keptByteCount)
            } catch {
                self.finished(turn, isWritten: false, keptByteCount: 0)
            }
        }
    }

    private func journalCommitted(for turns: [Queue.Turn], since began: Instant) {
        guard turns.reduce(0, { $0 + $1.byteCount }) <= WritePacer.roundBytesMax else { return }
        let now = self.clock.monotonic
        let hasLightWriter = turns.contains { $0.byteCount > 0 && !$0.log.isInternal }
        self.state.withLock { $0.queue.journalCommitted(in: now - began, hasLightWriter: hasLightWriter, now: now) }
    }

    private func finished(_ turn: Queue.Turn, isWritten: Bool, keptByteCount: Int) {
        let now = self.clock.monotonic
        let (resumed, mustRelease) = self.state.withLock { state in
            state.queue.finished(turn, now: now)
            self.byteCount.store(state.queue.byteCount, ordering: .relaxed)
            state.keeping.written(turn.log, keeping: keptByteCount)
            let pings = exchange(&state.pings, with: [])
            return (pings + self.unpark(&state, written: turn.byteCount), state.keeping.byteCount > self.keptBytesMax)
        }
        for waiter in turn.waiters { waiter.body(isWritten) }
        for resume in resumed { resume() }
        if mustRelease { self.limitKeptBatches() }
    }

    // MARK: - Memory

    /// Whether the producer of a log with so many unwritten bytes must wait for the write before it sends more.
    func isBehind(unwrittenByteCount: Int) -> Bool {
        unwrittenByteCount > Self.logBytesMax || !self.hasRoom(for: unwrittenByteCount)
    }

    /// Whether a follower may append so many bytes now.
    func hasRoom(for byteCount: Int) -> Bool {
        self.byteCount.load(ordering: .relaxed)
            <= (byteCount > Queue.smallBytesMax ? self.diskBytesMax : self.refusalBytes)
    }

    /// Whether the disk has no room for the records of producers.
    package var isDiskFull: Bool { !self.space.hasRoom(for: .records) }

    /// Whether leaders must refuse records.
    var isFull: Bool { !self.hasRoom(for: 0) }

    /// Calls `resume` on any thread when there is room for so many bytes, after the followers that already wait. The
    /// follower may then append once, unless the writer `isFull`.
    func awaitRoom(for byteCount: Int, _ resume: @escaping @Sendable () -> Void) {
        let resumed = self.state.withLock { state in
            state.parked.append((byteCount, resume))
            return self.unpark(&state)
        }
        for resume in resumed { resume() }
    }

    private func unpark(_ state: inout State, written: Int = 0) -> [@Sendable () -> Void] {
        guard !state.parked.isEmpty else { return [] }
        // Followers get half of each large write, or the producers of leaders could keep all room to themselves. With the
        // whole write, the unwritten records of followers could only grow.
        if written > Queue.smallBytesMax { state.followerCredit += written / 2 }
        var room = self.diskBytesMax - state.queue.byteCount
        var resumed: [@Sendable () -> Void] = []
        for follower in state.parked {
            guard room > 0 || state.followerCredit > 0 else { break }
            if room <= 0 { state.followerCredit -= follower.byteCount }
            room -= follower.byteCount
            resumed.append(follower.resume)
        }
        state.parked.removeFirst(resumed.count)
        state.followerCredit = min(state.followerCredit, 0)
        return resumed
    }

    /// Frees the batches of idle logs, and passes on the room that resumed followers have not used.
    func tick() {
        for partition in self.state.withLock({ $0.keeping.removeIdle() }) { partition.releaseWrittenBatches() }
        for resume in self.state.withLock({ self.unpark(&$0) }) { resume() }
    }

    /// Releases the batches that followers wait for only if releasing all others is not enough.
    private func limitKeptBatches() {
        let logs = self.state.withLock { $0.keeping.removeAll() }.map {
            (log: $0, byteCount: $0.releaseCommittedBatches())
        }
        if logs.reduce(0, { $0 + $1.byteCount }) > self.keptBytesMax / 2 {
            for (log, _) in logs { log.releaseWrittenBatches() }
        } else {
            self.state.withLock { for (log, byteCount) in logs { $0.keeping.written(log, keeping: byteCount) } }
        }
    }

    /// The node has stopped. Releases the waiting partitions, which refer to this writer.
    func abandon() {
        self.state.withLock { state in
            state.queue.removeWaiting()
            state.parked = []
            state.keeping = KeepingLogs()
            state.pings = []
        }
    }
}
