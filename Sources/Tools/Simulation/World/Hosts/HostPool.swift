import Core
import System

/// The threads of one pool of a host. A job takes effect at its end, so a process that is killed earlier loses it whole.
final class HostPool {
    private let kind: PoolWork
    /// The time at which each thread becomes idle.
    private var threads = [Int64](repeating: 0, count: HostPool.threadCount)

    private static let threadCount = 4

    init(_ kind: PoolWork) { self.kind = kind }

    /// The time at which the last job ends.
    var busyUntil: Int64 { self.threads.max() ?? 0 }

    /// Gives a job to the first idle thread, and returns the time of its end.
    func occupy(from time: Int64, for duration: Int64) -> Int64 {
        var first = 0
        for index in self.threads.indices where self.threads[index] < self.threads[first] { first = index }
        self.threads[first] = max(self.threads[first], time) + duration
        return self.threads[first]
    }

    /// Draws how long a job waits for the disk, in nanoseconds.
    func diskDelay(on machine: SimulatedMachine, _ random: inout SeededRandom) -> Int64 {
        let waitsOneOf: UInt64 = machine.diskSlowdowns.factor > 1 ? 2 : 8
        return self.kind == .general || random.next() % waitsOneOf == 0 ? machine.diskDelay(&random) : 0
    }

    func hangs(on machine: SimulatedMachine) -> Bool {
        (self.kind == .general ? machine.hangs.flushes : machine.hangs.writes) > 0
    }
}

/// A host as a `BlockingPool` with threads of its own sees it.
final class PoolHost: VirtualHost, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.
    private let host: SimulatedHost
    private let pool: HostPool
    private let mayHang: Bool

    init(_ host: SimulatedHost, pool: HostPool, mayHang: Bool = true) {
        self.host = host
        self.pool = pool
        self.mayHang = mayHang
    }

    var now: Instant { self.host.now }
    var wallClock: Timestamp { self.host.wallClock }

    func wake(_ loop: EventLoop) { self.host.wake(loop) }
    func nextSeed() -> UInt64 { self.host.nextSeed() }
    func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        self.host.submit(work, to: self.pool, mayHang: self.mayHang)
    }
}
