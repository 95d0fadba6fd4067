import Commands
import Core
import Testing

@Suite("The workers of a Connect cluster")
struct WorkerPoolTests {
    private typealias Step = (second: Int64, alive: Set<Int>, wanted: Int?, effects: [WorkerPool.OnTick])

    private func check(_ bounds: ClosedRange<Int>, _ steps: [Step]) {
        let start = Instant(nanoseconds: 0)
        var pool = WorkerPool(bounds: bounds, healthTimeout: .seconds(300), now: start)
        for step in steps {
            let effects = pool.tick(alive: step.alive, wanted: step.wanted, now: start + .seconds(step.second))
            #expect(effects == step.effects, "at second \(step.second)")
        }
    }

    @Test("workers come at once, and go one at a time, within the bounds") func follows() {
        var steps: [Step] = [(0, [], nil, [.start(0)])]
        steps.append((1, [0], 100, [.start(1), .start(2)]))
        steps.append((10, [0, 1, 2], 0, []))
        steps.append((69, [0, 1, 2], 0, []))
        steps.append((70, [0, 1, 2], 0, [.stop(2)]))
        steps.append((71, [0, 1], 0, []))
        steps.append((130, [0, 1], 0, [.stop(1)]))
        steps.append((900, [0], 0, []))
        self.check(1...3, steps)
    }

    @Test("neither a short dip nor silent brokers stop a worker") func holds() {
        var steps: [Step] = [(0, [], 2, [.start(0), .start(1)])]
        steps.append((10, [0, 1], 1, []))
        steps.append((20, [0, 1], 2, []))
        steps.append((80, [0, 1], 1, []))
        steps.append((90, [0, 1], nil, []))
        steps.append((900, [0, 1], nil, []))
        self.check(1...2, steps)
    }

    @Test("a worker that does not stop is killed, and is replaced only when it is gone") func kills() {
        var steps: [Step] = [(0, [], 2, [.start(0), .start(1)])]
        steps.append((10, [0, 1], 1, []))
        steps.append((70, [0, 1], 1, [.stop(1)]))
        steps.append((129, [0, 1], 2, []))
        steps.append((130, [0, 1], 2, [.kill(1)]))
        steps.append((131, [0], 2, []))
        steps.append((132, [0], 2, [.start(1)]))
        self.check(1...2, steps)
    }

    @Test("the delay of a restart doubles up to a minute, and a long run resets it") func backsOff() {
        var steps: [Step] = [(0, [], nil, [.start(0)])]
        var second: Int64 = 0
        for delay: Int64 in [1, 2, 4, 8, 16, 32, 60, 60] {
            steps.append((second, [], nil, [.reportExit(0, restartDelay: .seconds(delay))]))
            second += delay
            steps.append((second - 1, [], nil, []))
            steps.append((second, [], nil, [.start(0)]))
        }
        steps.append((second + 300, [], nil, [.reportExit(0, restartDelay: .seconds(1))]))
        self.check(1...1, steps)
    }
}
