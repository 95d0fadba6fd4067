import CSystem
import Synchronization

/// A small thread pool for work that may block on the disk or on DNS.
///
/// The queue has a limit. Work beyond it is rejected, so that the caller notices a stuck disk.
package final class BlockingPool: Sendable {
    private struct Queue {
        var work: [@Sendable () -> Void] = []
        var head = 0
        var isStopping = false
        var threads: [WorkerThread] = []

        mutating func pop() -> (@Sendable () -> Void)? {
            guard self.head < self.work.count else { return nil }
            let next = self.work[self.head]
            self.head += 1
            if self.head == self.work.count {
                self.work.removeAll(keepingCapacity: self.head <= 1024)
                self.head = 0
            } else if self.head >= 1024, self.head * 2 >= self.work.count {
                self.work.removeFirst(self.head)
                self.head = 0
            }
            return next
        }
    }

    /// The maximum length of the queue.
    package let capacity: Int
    /// Runs the work in virtual time instead of threads.
    private let host: (any VirtualHost)?
    private let queue = Mutex(Queue())
    private let available = ThreadSignal()

    /// - Parameter isBackground: whether the threads give way to all others.
    package init(threadCount: Int, capacity: Int = 65_536, name: String = "blocking", isBackground: Bool = false)
        throws(SystemError)
    {
        precondition(threadCount > 0 && capacity > 0)
        self.capacity = capacity
        self.host = nil
        for index in 0..<threadCount {
            let thread = try WorkerThread(name: "\(name)-\(index)") {
                if isBackground { apus_thread_background() }
                self.run()
            }
            self.queue.withLock { $0.threads.append(thread) }
        }
    }

    /// Creates a pool without threads: `host` runs the submitted work.
    package init(host: any VirtualHost) {
        self.capacity = .max
        self.host = host
    }

    /// Runs `work` on a thread of the pool. Work starts in order of submission.
    ///
    /// - Returns: false if the queue is full or the pool was stopped; the work does not run then.
    @discardableResult
    package func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        if let host = self.host {
            guard !self.queue.withLock({ $0.isStopping }) else { return false }
            return host.submit(work)
        }
        let isAccepted = self.queue.withLock { queue in
            guard !queue.isStopping, queue.work.count - queue.head < self.capacity else { return false }
            queue.work.append(work)
            return true
        }
        if isAccepted { self.available.signal() }
        return isAccepted
    }

    /// Runs `work` concurrently for each number below `count`, on new threads, and waits for all of them. In virtual
    /// time, or if no threads can be created, the calling thread runs them one after the other.
    package func performAll(_ count: Int, _ work: @escaping @Sendable (Int) -> Void) {
        var threads: [WorkerThread] = []
        for index in 0..<max(0, count) {
            guard self.host == nil, index > 0 else { continue }
            do throws(SystemError) {
                threads.append(try WorkerThread(name: "at-once-\(index)") { work(index) })
            } catch {
                work(index)
            }
        }
        // The calling thread takes a share.
        for index in 0..<(self.host == nil ? min(1, count) : count) { work(index) }
        for thread in threads { thread.join() }
    }

    /// Rejects new work, runs the queued work and waits for the threads. Do not call it on a thread of the pool.
    package func stop() {
        let threads = self.queue.withLock { queue in
            queue.isStopping = true
            return queue.threads
        }
        for _ in threads { self.available.signal() }
        for thread in threads { thread.join() }
    }

    private func run() {
        while true {
            self.available.wait()
            let (work, isStopping) = self.queue.withLock { ($0.pop(), $0.isStopping) }
            if let work {
                work()
            } else if isStopping {
                return
            }
        }
    }
}
