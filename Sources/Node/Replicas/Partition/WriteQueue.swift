import Core

/// Which worker writes a log. A turn takes the highest lane that any of its changes needs.
enum WriteLane: Comparable {
    /// A small write without a flush. These share a worker, because waking a thread costs more than they do.
    case shared
    /// A small write of a durable log. One worker takes all of them as a round, and commits the journal once.
    case journal
    /// A large write, or one that needs flushes of its own. It gets a worker of its own, so that small writes do not wait.
    case own
}

/// The logs of one disk that have queued changes, and the workers that write them.
///
/// A log has one worker at a time, and the logs take turns. Large writes begin when the `WritePacer` has room.
///
/// States of a log: absent -> waiting (`add`) -> being written (`next`, `nextRound`) -> absent, or waiting again (`finished`).
///
/// Every append calls the queue under the lock of its disk. The queue is in the target of `LogWriter`, because the compiler
/// does not specialize it across targets.
struct WriteQueue<Log: Hashable & Sendable, Waiter: Sendable>: Sendable {
    /// What has been added for a log since its last write began.
    struct Turn: Sendable {
        let log: Log
        fileprivate(set) var byteCount = 0
        /// The size at which a system call of the worker takes no further batch.
        fileprivate(set) var callBytesMax = Int.max
        fileprivate var lane = WriteLane.shared
        fileprivate(set) var waiters = SmallArray<Waiter>()

        /// Returns the lane of the whole turn.
        fileprivate mutating func add(byteCount: Int, lane: WriteLane, waiter: Waiter?) -> WriteLane {
            self.byteCount += byteCount
            self.lane = max(self.lane, lane)
            if self.lane == .shared, self.byteCount > WriteQueue.smallBytesMax { self.lane = .own }
            if let waiter { self.waiters.append(waiter) }
            return self.lane
        }
    }

    static var smallBytesMax: Int { 64 << 10 }
    /// A light writer waits for two rounds at most, so a round is short.
    static var roundBytesMax: Int { 1 << 20 }

    /// The size of the records in all turns that have not finished.
    private(set) var byteCount = 0
    private var turns: [Log: Turn] = [:]
    private var small: ArraySlice<Log> = []
    private var large: ArraySlice<Log> = []
    private var round: [Log] = []
    private var beingWritten: Set<Log> = []
    private var pacer = WritePacer()
    /// Whether a worker was asked for and has not begun.
    private var isWorkerComing = false
    /// Whether a worker was asked for, and has not found the rounds at their end.
    private var hasRoundWorker = false
    /// Whether the latest turn was taken from `large`.
    private var wasLarge = false

    init() {}

    /// Whether no log waits or is being written.
    var isIdle: Bool { self.turns.isEmpty && self.beingWritten.isEmpty }

    private var mayBeginLarge: Bool { !self.large.isEmpty && self.pacer.hasRoom }

    mutating func add(_ log: Log, byteCount: Int, lane: WriteLane = .shared, waiter: Waiter?) {
        precondition(byteCount >= 0)
        let countBefore = self.turns.count
        let lane = self.turns[log, default: Turn(log: log)].add(byteCount: byteCount, lane: lane, waiter: waiter)
        if self.turns.count > countBefore, !self.beingWritten.contains(log) { self.enqueue(log, in: lane) }
        self.byteCount += byteCount
    }

    /// Whether to start a worker, which calls `workerBegan` and then `next` until it returns nil.
    mutating func needsWorker() -> Bool {
        guard !self.isWorkerComing, !self.small.isEmpty || self.mayBeginLarge else { return false }
        self.isWorkerComing = true
        return true
    }

    mutating func workerBegan() {
        precondition(self.isWorkerComing, "no worker was requested")
        self.isWorkerComing = false
    }

    /// The next log for a worker, and whether to start another worker for the rest. Small and large writes alternate.
    mutating func next() -> (turn: Turn, needsWorker: Bool)? {
        self.wasLarge = self.mayBeginLarge && (self.small.isEmpty || !self.wasLarge)
        guard let log = self.wasLarge ? self.large.popFirst() : self.small.popFirst() else {
            // A slice keeps the elements that were removed from it.
            self.small = []
            if self.large.isEmpty { self.large = [] }
            return nil
        }
        var turn = self.take(log)
        turn.callBytesMax = self.pacer.bytesMax
        if turn.lane == .own { self.pacer.began(byteCount: turn.byteCount) }
        return (turn, turn.lane != .shared && self.needsWorker())
    }

    /// Whether to start the worker for rounds, which calls `nextRound` until that is empty or `pauseRounds`.
    mutating func needsRoundWorker() -> Bool {
        guard !self.hasRoundWorker, !self.round.isEmpty else { return false }
        self.hasRoundWorker = true
        return true
    }

    /// The logs that have arrived during the previous round. Those that need a worker of their own by now wait for that.
    mutating func nextRound() -> [Turn] {
        precondition(self.hasRoundWorker, "no worker was requested")
        var turns: [Turn] = []
        turns.reserveCapacity(self.round.count)
        var byteCount = 0
        var count = 0
        for log in self.round where byteCount < Self.roundBytesMax {
            count += 1
            guard self.turns[log]?.lane == .journal else {
                self.enqueue(log, in: .own)
                continue
            }
            turns.append(self.take(log))
            byteCount += turns[turns.count - 1].byteCount
        }
        self.round.removeFirst(count)
        self.hasRoundWorker = !turns.isEmpty
        return turns
    }

    mutating func pauseRounds() { self.hasRoundWorker = false }

    /// A round has waited so long for the journal. Large writes may have room afterwards.
    mutating func journalCommitted(in time: Interval, hasLightWriter: Bool, now: Instant) {
        self.pacer.journalCommitted(in: time, hasLightWriter: hasLightWriter, now: now)
    }

    /// The worker has written the log, or has failed to.
    mutating func finished(_ turn: Turn, now: Instant) {
        guard self.beingWritten.remove(turn.log) != nil else { preconditionFailure("the log was not being written") }
        self.byteCount -= turn.byteCount
        if turn.lane == .own { self.pacer.ended(byteCount: turn.byteCount, now: now) }
        if let next = self.turns[turn.log] { self.enqueue(next.log, in: next.lane) }
    }

    /// Forgets the turns that have not begun.
    mutating func removeWaiting() {
        self.byteCount -= self.turns.values.reduce(0) { $0 + $1.byteCount }
        self.turns = [:]
        self.small = []
        self.large = []
        self.round = []
    }

    private mutating func take(_ log: Log) -> Turn {
        guard let turn = self.turns.removeValue(forKey: log), self.beingWritten.insert(log).inserted else {
            preconditionFailure("a log waits once, and not while it is being written")
        }
        return turn
    }

    private mutating func enqueue(_ log: Log, in lane: WriteLane) {
        switch lane {
        case .shared: self.small.append(log)
        case .journal: self.round.append(log)
        case .own:
            // A light writer needs a flush of its own after a roll, for example, which must not wait for room.
            let passes = self.pacer.isPaced && self.turns[log]?.byteCount ?? 0 <= Self.smallBytesMax
            if passes { self.small.append(log) } else { self.large.append(log) }
        }
    }
}
