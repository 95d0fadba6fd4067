package import Core
import SimulatedStorage
package import System

/// One lifetime of a process on a machine, with its event loops, pools and sockets.
///
/// Transitions: running <-> paused (`pause`, `resume`: like SIGSTOP and SIGCONT), running or paused -> ended (`end`).
/// After the end, no loop and no job runs. The machine closes the connections, unless it has lost power.
package final class SimulatedHost: VirtualHost, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    package unowned let world: World
    package let machine: SimulatedMachine
    package let number: Int32
    package private(set) var isAlive = true
    package private(set) var isPaused = false
    /// Whether the process has ended within the current iteration. Its further actions have no effect.
    package var isHalted: Bool { self.wasHalted || self.disk?.isCrashed == true }
    private var wasHalted = false
    /// The disk that may end the process by a planned crash.
    var disk: SimulatedFileSystem?
    /// Called after the iteration or job in which the disk crashed.
    var died: (() -> Void)?

    /// The virtual network for the node's connections.
    package var sockets: HostSockets { HostSockets(host: self, network: self.world.network) }

    private var random: SeededRandom
    private var seeds: SeededRandom
    private var seats: [HostLoop] = []
    private var deferred: [World.Job] = []
    /// The first pool runs the jobs of all pools without threads of their own.
    private var pools = [HostPool(.general)]
    /// The name of the loop or pool that runs now.
    private(set) var runningThread: String?
    /// How long the current iteration or job has waited for the disk, in nanoseconds.
    private var waited: Int64 = 0
    /// Whether the current iteration has met a disk that hangs.
    var isStuck = false
    /// Whether the metadata log is on a disk of its own, which does not hang.
    var hasMetadataDisk = false

    /// The minimum and maximum duration of an iteration or job without waits, in nanoseconds.
    private static let activity: ClosedRange<Int64> = 1_000...20_000
    /// The time until a waiting thread wakes up, in nanoseconds.
    private static let wakeUp: ClosedRange<Int64> = 1_000...50_000

    init(world: World, machine: SimulatedMachine, number: Int32, random: RandomTree) {
        self.world = world
        self.machine = machine
        self.number = number
        self.random = random.branch("scheduling").generator
        self.seeds = random.branch("seeds").generator
    }

    package var name: String { self.machine.name }

    package var clock: HostClock { self.machine.clock }

    /// Creates an event loop.
    package func makeLoop(_ name: String) -> EventLoop {
        let loop = EventLoop(name: name, host: self)
        let seat = HostLoop(loop: loop, host: self)
        (seat.slot, seat.generation) = self.world.loops.insert(seat)
        self.seats.append(seat)
        return loop
    }

    /// How long the jobs that its pools have now will take.
    var backlog: Interval {
        Interval(nanoseconds: max(0, (self.pools.map(\.busyUntil).max() ?? 0) - self.world.now.nanoseconds))
    }

    var loops: [EventLoop] { self.seats.map(\.loop) }

    // MARK: - VirtualHost

    package var now: Instant { self.clock.monotonic(at: self.world.now) }

    package var wallClock: Timestamp { self.clock.wall(at: self.world.now) }

    package func nextSeed() -> UInt64 { self.seeds.next() }

    package func wake(_ loop: EventLoop) {
        guard self.isAlive, let seat = self.seats.first(where: { $0.loop === loop }) else { return }
        seat.schedule(at: self.world.now.nanoseconds + self.draw(Self.wakeUp))
    }

    package func submit(_ work: @escaping @Sendable () -> Void) -> Bool { self.submit(work, to: self.pools[0]) }

    package func makePool(for work: PoolWork) -> BlockingPool {
        let pool = HostPool(work)
        self.pools.append(pool)
        return BlockingPool(host: PoolHost(self, pool: pool))
    }

    /// The first pool for the flushes of the metadata log, which do not hang if that log has a disk of its own.
    func makeMetadataPool() -> BlockingPool {
        BlockingPool(host: PoolHost(self, pool: self.pools[0], mayHang: !self.hasMetadataDisk))
    }

    func submit(_ work: @escaping @Sendable () -> Void, to pool: HostPool, mayHang: Bool = true) -> Bool {
        guard self.isAlive, !self.isHalted else { return false }
        let (slot, generation) = self.world.jobs.insert(World.Job(host: self, pool: pool, mayHang: mayHang, work: work))
        let start = self.world.now.nanoseconds + self.draw(Self.wakeUp)
        let delay = pool.diskDelay(on: self.machine, &self.random)
        let end = pool.occupy(from: start, for: self.draw(Self.activity) + delay)
        self.world.queue.push(.job, at: end, slot: slot, generation: generation)
        return true
    }

    private func draw(_ range: ClosedRange<Int64>) -> Int64 {
        let span = UInt64(range.upperBound - range.lowerBound)
        return (range.lowerBound + Int64(self.random.next() % (span + 1))) * self.machine.processorSlowdowns.factor
    }

    // MARK: - Activity

    func beginActivity(of thread: String) {
        self.runningThread = thread
        self.waited = 0
        self.isStuck = false
    }

    /// Extends the current iteration or job by a wait for the disk. An iteration with very many waits began on a slow disk,
    /// which is fast again before it ends.
    func wait(_ nanoseconds: Int64) {
        self.waited = min(self.waited + nanoseconds, SimulatedMachine.diskDelayMax)
    }

    /// Returns the duration of the current iteration or job in nanoseconds.
    func endActivity() -> Int64 {
        self.runningThread = nil
        if !self.wasHalted, self.disk?.isCrashed == true { self.died?() }
        return self.draw(Self.activity) + self.waited
    }

    func run(_ job: World.Job, number: UInt32) -> Bool {
        guard self.isAlive, !self.isHalted else { return false }
        guard !self.isPaused, !(job.mayHang && job.pool.hangs(on: self.machine)) else {
            self.deferred.append(job)
            return false
        }
        self.world.trace.record(
            Trace.Entry(time: self.world.now, kind: .job, host: self.number, subject: number, amount: 0))
        self.beginActivity(of: "of a pool")
        job.work()
        _ = self.endActivity()
        return true
    }

    // MARK: - Life

    /// Makes all further actions of the process in this iteration ineffective. The caller must call `end` soon.
    func halt() {
        self.wasHalted = true
    }

    /// Pauses the process. The machine still receives data for it.
    package func pause() {
        self.isPaused = true
    }

    /// Continues a paused process.
    package func resume() {
        guard self.isPaused else { return }
        self.isPaused = false
        self.continueWork()
    }

    /// The disk no longer hangs.
    func unblock() {
        for seat in self.seats { seat.isBlocked = false }
        self.continueWork()
    }

    /// Runs the work that has waited for a pause or for the disk, unless it must still wait.
    func continueWork() {
        for seat in self.seats { seat.resume() }
        let jobs = self.deferred
        self.deferred = []
        for job in jobs {
            let (slot, generation) = self.world.jobs.insert(job)
            self.world.queue.push(
                .job, at: self.world.now.nanoseconds + self.draw(Self.wakeUp), slot: slot, generation: generation)
        }
    }

    /// Ends the process like `kill -9`, optionally together with its machine.
    ///
    /// Must not be called within an iteration or a job of this host.
    package func end(losingPower: Bool = false) {
        guard self.isAlive else { return }
        self.isAlive = false
        self.isPaused = false
        self.machine.host = nil
        self.machine.hasPower = !losingPower
        self.world.network.hostEnded(self, losingPower: losingPower)
        let jobs = self.world.jobs.removeAll { $0.host === self }
        let seats = self.seats
        let deferred = self.deferred
        self.seats = []
        self.deferred = []
        self.died = nil
        self.disk = nil
        for seat in seats {
            self.world.loops.remove(seat.slot, seat.generation)
            seat.loop.stop()
        }
        withExtendedLifetime((jobs, deferred)) {}
    }
}
