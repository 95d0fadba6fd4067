import Synchronization
package import System
package import Wire

/// The reads of one kind of client from one disk. They take only some of the disk's threads, and leave the other threads to
/// other kinds of clients. Thread-safe.
package final class ReadQueue: Sendable {
    private struct State {
        var waiting = RingBuffer<QueuedWork>()
        var threadCount = 0
    }

    /// A file that knows which queue reads it.
    fileprivate final class File: RegionFile {
        let base: any RegionFile
        let queue: ReadQueue
        let share: SendMemory.Share?

        init(_ base: any RegionFile, queue: ReadQueue, share: SendMemory.Share?) {
            self.base = base
            self.queue = queue
            self.share = share
        }

        var isInMemory: Bool { false }

        func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {}

        func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
            self.base.readRegion(into: room, at: offset)
        }
    }

    private let pool: BlockingPool
    private let threadCountMax: Int
    private let state = Mutex(State())

    package init(pool: BlockingPool, threadCountMax: Int) {
        precondition(threadCountMax > 0)
        self.pool = pool
        self.threadCountMax = threadCountMax
    }

    /// Runs `work` on a thread of the pool. Returns false if the queue is full or the pool was stopped.
    package func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        let read = QueuedWork(work)
        return self.state.withLock { state in
            guard state.waiting.count < self.pool.capacity else { return false }
            if state.threadCount == self.threadCountMax {
                state.waiting.append(read)
            } else {
                guard self.pool.submit({ self.run(from: read) }) else { return false }
                state.threadCount += 1
            }
            return true
        }
    }

    /// Whether no read waits for a thread.
    var isEmpty: Bool { self.state.withLock { $0.waiting.isEmpty } }

    /// The same bytes as `region`. A connection that sends them reads them through this queue.
    ///
    /// - Parameter share: counts the bytes that the connection reads ahead for TLS.
    package func adopt(_ region: FileRegion, share: SendMemory.Share? = nil) -> FileRegion {
        guard !region.owner.isInMemory else { return region }
        return FileRegion(
            owner: File(region.owner, queue: self, share: share), descriptor: region.descriptor, offset: region.offset,
            count: region.count)
    }

    /// Releases the waiting reads, like the exit of a process.
    package func abandon() { _ = self.state.withLock { exchange(&$0.waiting, with: RingBuffer()) } }

    private func run(from first: QueuedWork) {
        first.run()
        while let read = self.next() { read.run() }
    }

    /// Nil gives the thread back to the pool.
    private func next() -> QueuedWork? {
        self.state.withLock { state in
            if state.waiting.isEmpty { state.threadCount -= 1 }
            return state.waiting.popFirst()
        }
    }
}

extension FileRegion {
    /// The queue that has adopted the region, if any.
    var readQueue: ReadQueue? { (self.owner as? ReadQueue.File)?.queue }

    /// The share that counts copies of the region, if any.
    var memoryShare: SendMemory.Share? { (self.owner as? ReadQueue.File)?.share }
}
