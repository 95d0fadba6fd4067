import Glibc
import Synchronization
import System
import Testing

@Suite("Blocking pool")
struct BlockingPoolTests {
    @Test("queued work is executed before stop returns, and none is accepted afterwards")
    func drains() throws {
        let pool = try BlockingPool(threadCount: 2)
        let count = Atomic<Int>(0)
        for _ in 0..<5_000 { pool.submit { count.add(1, ordering: .relaxed) } }
        pool.stop()
        #expect(count.load(ordering: .relaxed) == 5_000)
        #expect(pool.submit {} == false)
    }

    @Test("synchronous work is complete when the call returns, without using the pool's threads")
    func performAll() throws {
        let pool = try BlockingPool(threadCount: 1)
        let seen = Mutex<[Int]>([])
        let together = Atomic<Int>(0)
        pool.performAll(4) { index in
            together.add(1, ordering: .sequentiallyConsistent)
            // All threads wait until every one of them has started.
            while together.load(ordering: .sequentiallyConsistent) < 4 { sched_yield() }
            seen.withLock { $0.append(index) }
        }
        #expect(seen.withLock { $0.sorted() } == [0, 1, 2, 3])
        pool.stop()
    }

    @Test("work above the limit is rejected")
    func bounded() throws {
        let pool = try BlockingPool(threadCount: 1, capacity: 2)
        let gate = Mutex(())
        let started = Atomic<Bool>(false)
        let accepted = gate.withLock { _ in
            pool.submit {
                started.store(true, ordering: .sequentiallyConsistent)
                gate.withLock { _ in }
            }
            while !started.load(ordering: .sequentiallyConsistent) {}
            return (0..<3).map { _ in pool.submit {} }
        }
        #expect(accepted == [true, true, false])
        pool.stop()
    }

    @Test("enqueued work waits for a thread although the queue is full")
    func enqueue() throws {
        let pool = try BlockingPool(threadCount: 1, capacity: 1)
        let released = ThreadSignal()
        let done = Mutex<[Int]>([])
        pool.submit { released.wait() }
        for number in 0..<3 { pool.enqueue { done.withLock { $0.append(number) } } }
        #expect(done.withLock { $0 } == [])
        released.signal()
        pool.stop()
        #expect(done.withLock { $0 } == [0, 1, 2])
    }

    @Test("a pool starts threads on demand up to its limit, all with its own priority", arguments: [false, true])
    func onDemand(isBackground: Bool) throws {
        let pool = try BlockingPool(threadCount: 4, isBackground: isBackground, startsOnDemand: true)
        let (started, released) = (ThreadSignal(), ThreadSignal())
        let priorities = Mutex<[Int32]>([])
        var counts = [pool.threadCount]
        for _ in 0..<4 {
            // The priority of the submitter must neither replace the pool's nor add to it.
            try WorkerThread(name: "submitter", isBackground: true) {
                pool.submit {
                    priorities.withLock { $0.append(Self.niceness) }
                    started.signal()
                    released.wait()
                }
            }.join()
            started.wait()
            counts.append(pool.threadCount)
        }
        for _ in 0..<4 { released.signal() }
        pool.stop()
        let expected = isBackground ? min(19, Self.niceness + 10) : Self.niceness
        let idleCount = isBackground ? 0 : 1
        #expect(counts == [idleCount, 2, 3, 4, 4])
        #expect(priorities.withLock { $0 } == Array(repeating: expected, count: 4))
    }

    /// That of the calling thread.
    private static var niceness: Int32 { nice(0) }
}
