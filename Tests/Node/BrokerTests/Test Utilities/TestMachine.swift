import Core
import Networking
import System

/// A simulated machine without faults. Loops run shortly after they are woken up; the order depends on the seed.
final class TestMachine: VirtualHost, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    var wallClock: Timestamp { Timestamp(1_700_000_000_000 + self.now.nanoseconds / 1_000_000) }
    /// The time and the loop of every turn.
    private(set) var turns: [String] = []

    private struct Seat {
        let loop: EventLoop
        var due: Instant?
    }

    private var seats: [Seat] = []
    private var jobs: [@Sendable () -> Void] = []
    /// The number of jobs for threads that may block.
    private(set) var jobCount = 0
    /// The part of `jobCount` that went to the pools of disks.
    fileprivate(set) var diskJobCount = 0
    /// Whether the next job waits for `releaseJobs`, as on a slow disk.
    var holdsNextJob = false
    private var heldJobs: [@Sendable () -> Void] = []
    private var seeds: SeededRandom
    private var delays: SeededRandom

    init(seed: UInt64) {
        self.seeds = SeededRandom(seed: seed)
        self.delays = SeededRandom(seed: ~seed)
    }

    func makeLoop(_ name: String) -> EventLoop {
        let loop = EventLoop(name: name, host: self)
        self.seats.append(Seat(loop: loop))
        return loop
    }

    /// Removes all loops and jobs.
    func clear() {
        self.seats = []
        self.jobs = []
        self.heldJobs = []
    }

    func wake(_ loop: EventLoop) {
        for index in self.seats.indices where self.seats[index].loop === loop {
            let due = self.now + .microseconds(Int64.random(in: 1...20, using: &self.delays))
            self.seats[index].due = min(self.seats[index].due ?? due, due)
        }
    }

    func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        if self.holdsNextJob { self.heldJobs.append(work) } else { self.jobs.append(work) }
        self.holdsNextJob = false
        self.jobCount += 1
        return true
    }

    func makePool(for work: PoolWork) -> BlockingPool { BlockingPool(host: DiskPoolHost(self)) }

    func releaseJobs() {
        self.jobs += self.heldJobs
        self.heldJobs = []
    }

    /// The current work takes this long.
    func spend(_ time: Interval) { self.now = self.now + time }

    func nextSeed() -> UInt64 { self.seeds.next() }

    /// Runs until `isDone` returns true. Returns false after `limit`.
    func run(for limit: Interval = .seconds(20), until isDone: () -> Bool) -> Bool {
        let end = self.now + limit
        while !isDone() {
            guard self.step(before: end) else {
                self.now = max(self.now, end)
                return false
            }
        }
        return true
    }

    private func step(before end: Instant) -> Bool {
        if !self.jobs.isEmpty {
            self.jobs.removeFirst()()
            return true
        }
        var next: Int?
        for index in self.seats.indices {
            guard let due = self.seats[index].due else { continue }
            if let known = next, let earliest = self.seats[known].due, earliest <= due { continue }
            next = index
        }
        guard let next, let due = self.seats[next].due, due <= end else { return false }
        self.now = max(self.now, due)
        self.seats[next].due = nil
        let loop = self.seats[next].loop
        self.turns.append("\(self.now.nanoseconds) \(loop.name)")
        let wanted = loop.turn()
        if let wanted { self.seats[next].due = min(self.seats[next].due ?? wanted, wanted) }
        return true
    }
}

/// Counts the jobs of a disk's pool, and passes them to the machine.
private final class DiskPoolHost: VirtualHost {
    private let machine: TestMachine

    init(_ machine: TestMachine) { self.machine = machine }

    var now: Instant { self.machine.now }
    var wallClock: Timestamp { self.machine.wallClock }

    func wake(_ loop: EventLoop) { self.machine.wake(loop) }
    func nextSeed() -> UInt64 { self.machine.nextSeed() }

    func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        self.machine.diskJobCount += 1
        return self.machine.submit(work)
    }
}
