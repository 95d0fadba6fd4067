import Networking
import Synchronization
package import System

/// Executes demanding work in its order, on one thread of a pool at a time, or on a few.
///
/// Very large requests at the same time would need memory for all their responses, keep all threads from flushes, and slow
/// down other requests, because they need the same locks for each partition.
package final class WorkInTurn: Sendable {
    private struct Queue {
        var waiting = RingBuffer<QueuedWork>()
        /// How many more threads may be started.
        var spareThreadCount: Int

        /// - Returns: whether a thread must be started for the job. Otherwise the job waits.
        mutating func add(_ job: QueuedWork) -> Bool {
            guard self.spareThreadCount > 0 else {
                self.waiting.append(job)
                return false
            }
            self.spareThreadCount -= 1
            return true
        }

        /// Nil ends the thread.
        mutating func next() -> QueuedWork? {
            if self.waiting.isEmpty { self.spareThreadCount += 1 }
            return self.waiting.popFirst()
        }
    }

    private let pool: BlockingPool
    private let queue: Mutex<Queue>

    package init(pool: BlockingPool, threadCountMax: Int = 1) {
        precondition(threadCountMax > 0)
        self.pool = pool
        self.queue = Mutex(Queue(spareThreadCount: threadCountMax))
    }

    package func perform(_ work: @escaping @Sendable () -> Void) {
        let job = QueuedWork(work)
        guard self.queue.withLock({ $0.add(job) }) else { return }
        // The pool keeps its closure until the thread ends, but finished work must free its memory at once.
        let first = Mutex<QueuedWork?>(job)
        self.pool.enqueue {
            first.withLock { $0.take() }?.run()
            while let next = self.queue.withLock({ $0.next() }) { next.run() }
        }
    }

    /// Releases the waiting work, like the exit of a process.
    package func abandon() { _ = self.queue.withLock { exchange(&$0.waiting, with: RingBuffer()) } }
}
