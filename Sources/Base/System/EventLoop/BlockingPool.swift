import Synchronization

/// A small thread pool for work that may block on the disk or on DNS.
///
/// The queue has a limit. Work beyond it is rejected, so that the caller notices a stuck disk.
package final class BlockingPool: Sendable {
    private struct Queue {
        var work: [QueuedWork] = []
        var head = 0
        var isStopping = false
        /// The running threads by their numbers.
        var threads: [Int: WorkerThread] = [:]
        /// How many of them must end, because the pool was made smaller.
        var surplus = 0
        /// Threads that have ended and were not joined yet.
        var retired: [WorkerThread] = []
        /// The threads that run work. Only a pool that starts threads on demand counts them.
        var busyCount = 0
        var threadCountMax = 0

        mutating func pop() -> QueuedWork? {
            guard self.head < self.work.count else { return nil }
            let next = self.work[self.head]
            // Work may hold the last reference to a file, which must not be closed under the lock.
            self.work[self.head] = QueuedWork {}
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
    private let name: String
    private let isBackground: Bool
    private let startsOnDemand: Bool

    /// - Parameters:
    ///   - isBackground: whether the threads give way to all others.
    ///   - startsOnDemand: whether the pool begins with one thread, and adds another whenever all are busy, up to
    ///     `threadCount`. They stay until `stop` or `resize`. A background pool has no thread until it gets work.
    package init(
        threadCount: Int, capacity: Int = 65_536, name: String = "blocking", isBackground: Bool = false,
        startsOnDemand: Bool = false
    ) throws(SystemError) {
        precondition(threadCount > 0 && capacity > 0)
        self.capacity = capacity
        self.host = nil
        self.name = name
        self.isBackground = isBackground
        self.startsOnDemand = startsOnDemand
        if isBackground, startsOnDemand {
            self.queue.withLock { $0.threadCountMax = threadCount }
        } else {
            try self.resize(to: threadCount)
        }
    }

    /// Creates a pool without threads: `host` runs the submitted work.
    package init(host: any VirtualHost) {
        self.capacity = .max
        self.host = host
        self.name = ""
        self.isBackground = false
        self.startsOnDemand = false
    }

    /// The threads that were started and have not been retired.
    package var threadCount: Int { self.queue.withLock { $0.threads.count } }

    /// Changes the number of threads. Surplus threads end when they have finished their current work. If a thread cannot
    /// be created, the pool keeps those that it has.
    ///
    /// - Parameter limit: a pool that starts threads on demand may have fewer threads.
    package func resize(to limit: Int) throws(SystemError) {
        precondition(limit > 0 && self.host == nil)
        let retired = try self.queue.withLock { queue throws(SystemError) -> [WorkerThread] in
            guard !queue.isStopping else { return [] }
            queue.threadCountMax = limit
            let threadCount = self.startsOnDemand ? min(limit, max(queue.threads.count, queue.busyCount + 1)) : limit
            let surplus = max(0, queue.threads.count - threadCount)
            for _ in 0..<max(0, surplus - queue.surplus) { self.available.signal() }
            queue.surplus = surplus
            for number in 0..<threadCount where queue.threads[number] == nil && queue.threads.count < threadCount {
                queue.threads[number] = try WorkerThread(
                    name: "\(self.name)-\(number)", isBackground: self.isBackground
                ) { self.run(number) }
            }
            defer { queue.retired = [] }
            return queue.retired
        }
        for thread in retired { thread.join() }
    }

    /// Runs `work` on a thread of the pool. Work starts in order of submission.
    ///
    /// - Returns: false if the queue is full, the pool was stopped or its first thread cannot be created; the work does not run then.
    @discardableResult
    package func submit(_ work: @escaping @Sendable () -> Void) -> Bool { self.submit(work, capacity: self.capacity) }

    /// Like `submit`, but also if the queue is full, for callers that bound their work themselves. A stopped pool leaves the
    /// work to the calling thread, so stop the event loops first. A virtual host that has crashed drops the work.
    package func enqueue(_ work: @escaping @Sendable () -> Void) {
        if !self.submit(work, capacity: .max), self.host == nil { work() }
    }

    private func submit(_ work: @escaping @Sendable () -> Void, capacity: Int) -> Bool {
        if let host = self.host {
            guard !self.queue.withLock({ $0.isStopping }) else { return false }
            return host.submit(work)
        }
        let isAccepted = self.queue.withLock { queue -> Bool in
            guard !queue.isStopping, queue.work.count - queue.head < capacity else { return false }
            if queue.threads.isEmpty {
                do throws(SystemError) {
                    queue.threads[0] = try WorkerThread(name: "\(self.name)-0", isBackground: self.isBackground) {
                        self.run(0)
                    }
                } catch {
                    return false
                }
            }
            queue.work.append(QueuedWork(work))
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
            return queue.threads.values + queue.retired
        }
        for _ in threads { self.available.signal() }
        for thread in threads { thread.join() }
    }

    private func run(_ number: Int) {
        while true {
            self.available.wait()
            let (work, isStopping) = self.queue.withLock { queue -> (QueuedWork?, Bool) in
                guard queue.surplus > 0, let thread = queue.threads.removeValue(forKey: number) else {
                    return (queue.pop(), queue.isStopping)
                }
                queue.surplus -= 1
                queue.retired.append(thread)
                return (nil, true)
            }
            if let work {
                self.perform(work.run)
            } else if isStopping {
                return
            }
        }
    }

    private func perform(_ work: () -> Void) {
        guard self.startsOnDemand else { return work() }
        self.queue.withLock { queue in
            queue.busyCount += 1
            let count = queue.threads.count
            guard queue.busyCount == count, count < queue.threadCountMax, !queue.isStopping else { return }
            let number = (0..<count).first { queue.threads[$0] == nil } ?? count
            // A thread inherits the priority of its creator and cannot raise it. So the threads of the pool create each
            // other, without lowering it again. The caller of `submit` may have any priority.
            do throws(SystemError) {
                queue.threads[number] = try WorkerThread(name: "\(self.name)-\(number)") { self.run(number) }
            } catch {
                // The pool goes on with the threads that it has, and tries again with the next work.
                return
            }
        }
        work()
        self.queue.withLock { $0.busyCount -= 1 }
    }
}
