import Replicas
import Synchronization
import System
import Testing

@Suite("Work in turn")
struct WorkInTurnTests {
    private struct Progress {
        var order: [Int] = []
        var runningCount = 0
        var runningCountMax = 0
    }

    @Test("one thread at a time executes it in order")
    func inTurn() throws {
        let pool = try BlockingPool(threadCount: 4)
        let work = WorkInTurn(pool: pool)
        let progress = Mutex(Progress())
        for index in 0..<1000 {
            work.perform {
                progress.withLock { progress in
                    progress.order.append(index)
                    progress.runningCount += 1
                    progress.runningCountMax = max(progress.runningCountMax, progress.runningCount)
                }
                progress.withLock { $0.runningCount -= 1 }
            }
        }
        // Waits for all work.
        pool.stop()
        #expect(progress.withLock { $0.order } == Array(0..<1000))
        #expect(progress.withLock { $0.runningCountMax } == 1)
    }
}
