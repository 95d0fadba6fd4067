import Commands
import Core
import Testing

@Suite("Connect workers under random faults")
struct WorkerPoolWorkloadTests {
    @Test("the invariants hold, and the wanted workers are healthy once the faults end") func converges() {
        var seen: Set<String> = []
        for seed: UInt64 in 0..<20 {
            var workload = WorkerPoolWorkload(seed: seed)
            workload.run()
            #expect(workload.violation == nil, "seed \(seed)")
            seen.formUnion(workload.seen)
        }
        #expect(seen == ["exit", "stop", "kill", "hang", "hung start"])
    }
}

/// Processes crash, hang and start slowly, while the brokers fail and want other numbers. Times are in seconds.
private struct WorkerPoolWorkload {
    private(set) var violation: String?
    private(set) var seen: Set<String> = []

    private struct Worker {
        let readyAt: Int64
        var hungAt: Int64?
        var stoppedAt: Int64?
    }

    private var random: SeededRandom
    private var pool: WorkerPool
    private let bounds: ClosedRange<Int>
    private var workers: [Int: Worker] = [:]
    private var second: Int64 = 0
    private var wanted = 0
    private var outageEnd: Int64 = 0
    private var lastStop: Int64 = -60
    /// By worker: when it was last wanted, or the brokers were down.
    private var neededAt: [Int: Int64] = [:]
    private var restartAt: [Int: Int64] = [:]

    init(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let least = Int.random(in: 1...2, using: &random)
        let most = Int.random(in: least...5, using: &random)
        self.random = random
        self.bounds = least...most
        self.pool = WorkerPool(bounds: least...most, healthTimeout: .seconds(300), now: Instant(nanoseconds: 0))
    }

    private var now: Instant { Instant(nanoseconds: 0) + Interval.seconds(self.second) }
    private var hasOutage: Bool { self.second < self.outageEnd }
    private var target: Int { min(max(self.wanted, self.bounds.lowerBound), self.bounds.upperBound) }

    mutating func run() {
        while self.second < 14_000 {
            self.second += 10
            if self.second < 10_000 { self.injectFault() }
            for index in 0..<self.bounds.upperBound { self.advance(index) }
            let wanted: Int? = self.hasOutage ? nil : self.wanted
            let effects = self.pool.tick(alive: Set(self.workers.keys), wanted: wanted, now: self.now)
            for effect in effects { self.execute(effect) }
        }
        self.check(self.workers.keys.sorted() == Array(0..<self.target), "the wanted workers run")
        let areHealthy = self.workers.values.allSatisfy { $0.hungAt == nil }
        self.check(areHealthy, "hung workers are replaced")
    }

    private mutating func draw(below limit: Int) -> Int { Int.random(in: 0..<limit, using: &self.random) }

    private mutating func check(_ holds: Bool, _ invariant: String) {
        if !holds, self.violation == nil { self.violation = "second \(self.second): \(invariant)" }
    }

    private mutating func injectFault() {
        let index = self.draw(below: self.bounds.upperBound)
        let second = self.second
        switch self.draw(below: 200) {
        case 0: self.outageEnd = second + Int64(self.draw(below: 900))
        case 1...3: self.workers[index] = nil
        case 4...6: if self.workers[index]?.hungAt == nil { self.workers[index]?.hungAt = second }
        case 7...12: self.wanted = self.draw(below: 8) - 1
        default: break
        }
    }

    private mutating func advance(_ index: Int) {
        if self.hasOutage || index < self.target { self.neededAt[index] = self.second }
        guard let worker = self.workers[index] else { return }
        if let stoppedAt = worker.stoppedAt {
            self.check(self.second <= stoppedAt + 60, "a stop ends within a minute")
            if worker.hungAt == nil { self.workers[index] = nil }
        }
        var health = WorkerPool.Health.healthy
        if self.draw(below: 20) == 0 { health = .failing }
        if worker.hungAt != nil || self.second < worker.readyAt { health = .failing }
        if self.hasOutage { health = .unknown }
        guard self.pool.take(health, of: index, now: self.now) else { return }
        self.check(worker.hungAt != nil, "only hung workers are killed")
        self.check(self.second >= self.outageEnd + 300, "an outage of the brokers does not count as a hang")
        let hungAt: Int64 = worker.hungAt ?? 0
        self.seen.insert(hungAt < worker.readyAt ? "hung start" : "hang")
        self.workers[index] = nil
    }

    private mutating func execute(_ effect: WorkerPool.OnTick) {
        let second = self.second
        switch effect {
        case .start(let index):
            self.check(self.workers[index] == nil, "a worker has one process")
            self.check(second >= self.restartAt[index, default: 0], "a restart waits for its delay")
            let readyAt = second + Int64(self.draw(below: 600))
            self.workers[index] = Worker(readyAt: readyAt)
        case .stop(let index):
            self.seen.insert("stop")
            self.check(self.neededAt[index, default: 0] <= second - 60, "a worker stops after a minute as surplus")
            self.check(second >= self.lastStop + 60, "workers leave one at a time")
            self.lastStop = second
            self.workers[index]?.stoppedAt = second
        case .kill(let index):
            self.seen.insert("kill")
            let stoppedAt: Int64 = self.workers[index]?.stoppedAt ?? second
            self.check(second >= stoppedAt + 60, "a worker has a minute to stop")
            self.workers[index] = nil
        case .reportExit(let index, let delay):
            self.seen.insert("exit")
            self.check(self.workers[index] == nil, "only exits are reported")
            self.restartAt[index] = second + delay.milliseconds / 1000
        }
    }
}
