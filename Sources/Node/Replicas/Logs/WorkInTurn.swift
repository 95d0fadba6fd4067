package import EventLoop
import Synchronization

/// Executes demanding work one after the other, on one of the threads for blocking work at a time.
///
/// Very large requests at the same time would need memory for all their responses, keep all threads from flushes, and slow
/// down other requests, because they need the same locks for each partition.
package final class WorkInTurn: Sendable {
    private struct Queue {
        var waiting: [@Sendable () -> Void] = []
        var isRunning = false

        /// - Returns: whether a thread must be started.
        mutating func add(_ work: @escaping @Sendable () -> Void) -> Bool {
            self.waiting.append(work)
            defer { self.isRunning = true }
            return !self.isRunning
        }

        /// All waiting work; nil ends the thread.
        mutating func next() -> [@Sendable () -> Void]? {
            self.isRunning = !self.waiting.isEmpty
            return self.isRunning ? exchange(&self.waiting, with: []) : nil
        }
    }

    private let pool: BlockingPool
    private let queue = Mutex(Queue())

    package init(pool: BlockingPool) {
        self.pool = pool
    }

    package func perform(_ work: @escaping @Sendable () -> Void) {
        guard self.queue.withLock({ $0.add(work) }) else { return }
        self.pool.enqueue(self.performAll)
    }

    private func performAll() {
        while var batch = self.queue.withLock({ $0.next() }) {
            batch.reverse()
            // Finished work frees its memory at once.
            while let work = batch.popLast() { work() }
        }
    }
}
