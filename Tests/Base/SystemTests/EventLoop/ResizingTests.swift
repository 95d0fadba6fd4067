import Synchronization
import System
import Testing

@Suite("Changing the number of threads")
struct ResizingTests {
    @Test("a pool runs all work while it grows and shrinks", arguments: [false, true])
    func pool(startsOnDemand: Bool) throws {
        let pool = try BlockingPool(threadCount: 1, startsOnDemand: startsOnDemand)
        let count = Atomic(0)
        for size in [4, 1, 3, 2, 6, 1] {
            try pool.resize(to: size)
            // All of them must run at the same time.
            let (started, released) = (ThreadSignal(), ThreadSignal())
            for _ in 0..<size {
                pool.submit {
                    started.signal()
                    released.wait()
                }
            }
            for _ in 0..<size { started.wait() }
            for _ in 0..<size { released.signal() }
            for _ in 0..<100 { pool.submit { count.add(1, ordering: .relaxed) } }
        }
        pool.stop()
        let total = count.load(ordering: .relaxed)
        #expect(total == 600)
    }

    @Test("a group hands out only the loops in use")
    func group() throws {
        let group = try EventLoopGroup(count: 3)
        for (used, expected) in [(2, 2), (1, 1), (9, 3)] {
            group.use(first: used)
            #expect(Set((0..<6).map { _ in ObjectIdentifier(group.next()) }).count == expected)
        }
    }
}
