package import Log
import Replication

/// Writes a partition's new records from the page cache to the disk.
///
/// If there are too many dirty pages, the system blocks the next thread that writes, which may serve other clients. To avoid
/// this, records are written to the disk in pieces while they arrive. A producer that is faster than the disk waits for its
/// own records (`PendingWrites.cachedByteCount`).
///
/// Transitions: idle -> queued (`begins(cachedByteCount:)`) -> in progress -> queued if enough records have arrived
/// meanwhile, otherwise idle.
struct WriteOut {
    /// Whether a piece is queued or being written.
    private(set) var isActive = false
    private var byteCountUnderWay = 0
    private var waiting: [@Sendable () -> Void] = []

    /// The size of the records that may not be on the disk yet.
    func cachedByteCount(with rest: Int) -> Int { self.byteCountUnderWay + rest }

    /// Whether a piece must be queued after an append.
    mutating func begins(cachedByteCount: Int) -> Bool {
        guard !self.isActive, cachedByteCount >= WriteOutLimits.pieceByteCount else { return false }
        self.isActive = true
        return true
    }

    mutating func started(_ ticket: WriteOutTicket) { self.byteCountUnderWay = ticket.byteCount }

    /// Ends a piece, whether it was written or not. Returns the callbacks that waited for it.
    mutating func ended(isQueuedAgain: Bool) -> [@Sendable () -> Void] {
        self.byteCountUnderWay = 0
        self.isActive = isQueuedAgain
        defer { self.waiting = [] }
        return self.waiting
    }

    /// Stores `body` until the current piece is written. Returns false if there is none.
    mutating func wait(_ body: @escaping @Sendable () -> Void) -> Bool {
        if self.isActive { self.waiting.append(body) }
        return self.isActive
    }
}

extension Partition {
    /// Writes the next piece and calls the callbacks that wait for it. Blocks on the disk.
    ///
    /// - Returns: whether another piece is due, which requires another call.
    package func writeOut() throws(LogError) -> Bool {
        let ticket = self.withState { state in
            // A leader keeps its pages, because a consumer may still come.
            let ticket = state.log.prepareWriteOut(evicts: !state.log.hasReaders && !state.replica.isLeader)
            state.writeOut.started(ticket)
            return ticket
        }
        do {
            try ticket.perform()
        } catch {
            for release in self.withState({ $0.writeOut.ended(isQueuedAgain: false) }) { release() }
            throw error
        }
        let (isDue, waiting) = self.withState { state in
            let isDue = state.log.cachedByteCount >= WriteOutLimits.pieceByteCount
            return (isDue, state.writeOut.ended(isQueuedAgain: isDue))
        }
        for release in waiting { release() }
        return isDue
    }

    /// Calls `body` after the current piece was written, or immediately if there is none. From any thread, and on any thread.
    package func afterWriteOut(_ body: @escaping @Sendable () -> Void) {
        if !self.withState({ $0.writeOut.wait(body) }) { body() }
    }
}

extension Partition.State {
    /// After an append: whether a piece must be queued, and the size of the records that are only in the page cache.
    mutating func noteCachedBytes() -> (mustWriteOut: Bool, count: Int) {
        let rest = self.log.cachedByteCount
        return (self.writeOut.begins(cachedByteCount: rest), self.writeOut.cachedByteCount(with: rest))
    }
}
