import ApusCore
import EventLoop
import Synchronization

/// Performs the queued changes of the logs on one disk, and limits the memory of their records. Thread-safe.
package final class LogWriter: Sendable {
    private typealias Queue = WriteQueue<Partition, @Sendable (_ isWritten: Bool) -> Void>

    private struct State {
        var queue = Queue()
        /// The followers that have dropped a response for lack of room.
        var parked: [(byteCount: Int, resume: @Sendable () -> Void)] = []
        /// The bytes that parked followers may append although there is no room. Negative if they have taken more.
        var followerCredit = 0
        /// The logs that hold written batches for their readers.
        var holding: Set<Partition> = []
        var pings: [@Sendable () -> Void] = []
    }

    /// Above these sizes of unwritten records, in a log or on the disk, the sender must wait for the write.
    private static let logBytesMax = 2 << 20
    private static let diskBytesMax = 16 << 20
    /// Each new connection may append once more, so leaders refuse records above this size.
    private static let refusalBytes = 256 << 20
    private static let holdingCountMax = 256
    /// How often `tick` must be called.
    static let tickInterval = Interval.seconds(1)

    private let pool: BlockingPool
    private let clock: NodeClock
    private let state = Mutex(State())
    /// The queue's count, to be read without the lock.
    private let byteCount = Atomic(0)

    init(pool: BlockingPool, clock: NodeClock) {
        self.pool = pool
        self.clock = clock
    }

    /// Has the partition's changes performed, and then calls `body`.
    func add(_ partition: Partition, byteCount: Int, then body: (@Sendable (_ isWritten: Bool) -> Void)? = nil) {
        let needsWorker = self.state.withLock { state in
            state.queue.add(partition, byteCount: byteCount, waiter: body)
            self.byteCount.store(state.queue.byteCount, ordering: .relaxed)
            return state.queue.needsWorker()
        }
        if needsWorker { self.startWorker() }
    }

    /// Calls `body` when any write ends, or at once if there is none. So a hung disk delays `body`, but a backlog does not.
    package func ping(_ body: @escaping @Sendable () -> Void) {
        let isIdle = self.state.withLock { state in
            if !state.queue.isIdle { state.pings.append(body) }
            return state.queue.isIdle
        }
        if isIdle { body() }
    }

    private func startWorker() {
        // Only a stopped pool refuses. Closing a log performs its changes.
        self.pool.submit {
            self.state.withLock { $0.queue.workerBegan() }
            while let (turn, needsWorker) = self.state.withLock({ $0.queue.next() }) {
                if needsWorker { self.startWorker() }
                self.write(turn)
                guard self.clock.host != nil else { continue }
                // In virtual time, other events run only between jobs.
                if self.state.withLock({ $0.queue.needsWorker() }) { self.startWorker() }
                return
            }
        }
    }

    private func write(_ turn: Queue.Turn) {
        var isWritten = true
        var holdsBatches = false
        do {
            holdsBatches = try turn.log.write(now: self.clock.monotonic)
        } catch {
            // The partition has reported the failure.
            isWritten = false
        }
        let (resumed, mustRelease) = self.state.withLock { state in
            state.queue.finished(turn)
            self.byteCount.store(state.queue.byteCount, ordering: .relaxed)
            if holdsBatches { state.holding.insert(turn.log) }
            let pings = exchange(&state.pings, with: [])
            return (pings + Self.unpark(&state, written: turn.byteCount), state.holding.count > Self.holdingCountMax)
        }
        for waiter in turn.waiters { waiter(isWritten) }
        for resume in resumed { resume() }
        if mustRelease { self.releaseWrittenBatches() }
    }

    // MARK: - Memory

    /// Whether the producer of a log with so many unwritten bytes must wait for the write before it sends more.
    func isBehind(unwrittenByteCount: Int) -> Bool {
        unwrittenByteCount > Self.logBytesMax || !self.hasRoom(for: unwrittenByteCount)
    }

    /// Whether a follower may append so many bytes now.
    func hasRoom(for byteCount: Int) -> Bool {
        self.byteCount.load(ordering: .relaxed)
            <= (byteCount > Queue.smallBytesMax ? Self.diskBytesMax : Self.refusalBytes)
    }

    /// Whether leaders must refuse records.
    var isFull: Bool { !self.hasRoom(for: 0) }

    /// Calls `resume` on any thread when there is room for so many bytes, after the followers that already wait. The
    /// follower may then append once, unless the writer `isFull`.
    func awaitRoom(for byteCount: Int, _ resume: @escaping @Sendable () -> Void) {
        let resumed = self.state.withLock { state in
            state.parked.append((byteCount, resume))
            return Self.unpark(&state)
        }
        for resume in resumed { resume() }
    }

    private static func unpark(_ state: inout State, written: Int = 0) -> [@Sendable () -> Void] {
        guard !state.parked.isEmpty else { return [] }
        // Followers get half of each large write, or the producers of leaders could keep all room to themselves. With the
        // whole write, the unwritten records of followers could only grow.
        if written > Queue.smallBytesMax { state.followerCredit += written / 2 }
        var room = Self.diskBytesMax - state.queue.byteCount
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

    /// Frees written batches, and passes on the room that resumed followers have not used.
    func tick() {
        self.releaseWrittenBatches()
        for resume in self.state.withLock({ Self.unpark(&$0) }) { resume() }
    }

    private func releaseWrittenBatches() {
        for partition in self.state.withLock({ exchange(&$0.holding, with: []) }) { partition.releaseWrittenBatches() }
    }

    /// The node has stopped. Releases the waiting partitions, which refer to this writer.
    func abandon() {
        self.state.withLock { state in
            state.queue.removeWaiting()
            (state.parked, state.holding, state.pings) = ([], [], [])
        }
    }
}
