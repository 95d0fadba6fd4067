/// The logs of one disk that have queued changes, and the workers that write them.
///
/// A log has one worker at a time, and the logs take turns. Small writes share a worker, because waking a thread costs more
/// than they do. A large write gets a worker of its own, so that small writes do not wait for it.
///
/// States of a log: absent -> waiting (`add`) -> being written (`next`) -> absent, or waiting again (`finished`).
///
/// Every append calls the queue under the lock of its disk. The queue is in the target of `LogWriter`, because the compiler
/// does not specialize it across targets.
struct WriteQueue<Log: Hashable & Sendable, Waiter: Sendable>: Sendable {
    /// What has been added for a log since its last write began.
    struct Turn: Sendable {
        let log: Log
        fileprivate(set) var byteCount = 0
        fileprivate(set) var waiters: [Waiter] = []
    }

    static var smallBytesMax: Int { 64 << 10 }

    /// The size of the records in all turns that have not finished.
    private(set) var byteCount = 0
    private var turns: [Log: Turn] = [:]
    private var small: ArraySlice<Log> = []
    private var large: ArraySlice<Log> = []
    private var beingWritten: Set<Log> = []
    /// Whether a worker was asked for and has not begun.
    private var isWorkerComing = false
    /// Whether the latest turn was taken from `large`.
    private var wasLarge = false

    init() {}

    /// Whether no log waits or is being written.
    var isIdle: Bool { self.turns.isEmpty && self.beingWritten.isEmpty }

    mutating func add(_ log: Log, byteCount: Int, waiter: Waiter?) {
        precondition(byteCount >= 0)
        if self.turns[log] == nil, !self.beingWritten.contains(log) { self.enqueue(log, byteCount: byteCount) }
        self.turns[log, default: Turn(log: log)].byteCount += byteCount
        if let waiter { self.turns[log]?.waiters.append(waiter) }
        self.byteCount += byteCount
    }

    /// Whether to start a worker, which calls `workerBegan` and then `next` until it returns nil.
    mutating func needsWorker() -> Bool {
        guard !self.isWorkerComing, !self.small.isEmpty || !self.large.isEmpty else { return false }
        self.isWorkerComing = true
        return true
    }

    mutating func workerBegan() {
        precondition(self.isWorkerComing, "no worker was requested")
        self.isWorkerComing = false
    }

    /// The next log for a worker, and whether to start another worker for the rest. Small and large writes alternate.
    mutating func next() -> (turn: Turn, needsWorker: Bool)? {
        self.wasLarge = self.small.isEmpty || !self.wasLarge && !self.large.isEmpty
        guard let log = self.wasLarge ? self.large.popFirst() : self.small.popFirst() else {
            // A slice keeps the elements that were removed from it.
            (self.small, self.large) = ([], [])
            return nil
        }
        guard let turn = self.turns.removeValue(forKey: log), self.beingWritten.insert(log).inserted else {
            preconditionFailure("a log waits once, and not while it is being written")
        }
        return (turn, turn.byteCount > Self.smallBytesMax && self.needsWorker())
    }

    /// The worker has written the log, or has failed to.
    mutating func finished(_ turn: Turn) {
        guard self.beingWritten.remove(turn.log) != nil else { preconditionFailure("the log was not being written") }
        self.byteCount -= turn.byteCount
        if let next = self.turns[turn.log] { self.enqueue(turn.log, byteCount: next.byteCount) }
    }

    /// Forgets the turns that have not begun.
    mutating func removeWaiting() {
        self.byteCount -= self.turns.values.reduce(0) { $0 + $1.byteCount }
        (self.turns, self.small, self.large) = ([:], [], [])
    }

    private mutating func enqueue(_ log: Log, byteCount: Int) {
        if byteCount > Self.smallBytesMax { self.large.append(log) } else { self.small.append(log) }
    }
}
