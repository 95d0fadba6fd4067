package import Core

/// A machine in virtual time. The event loops and thread pools of a node use it instead of threads and clocks.
///
/// Everything on a host runs on one thread, one thing at a time: turns of its loops (`EventLoop.turn`) and jobs from
/// `submit`, never nested. The scheduler that owns the host determines the order.
package protocol VirtualHost: AnyObject, Sendable {
    /// The monotonic clock of the host.
    var now: Instant { get }

    /// The wall-clock time of the host.
    var wallClock: Timestamp { get }

    /// Schedules a turn of `loop`, which has work. May be called from anywhere, also within a turn of another loop, at
    /// most once between two turns of `loop`. Do not run the turn within this call.
    func wake(_ loop: EventLoop)

    /// Runs a job that may block on the disk or on DNS later, outside of any turn. Jobs start in order of submission.
    /// Returns false if the job is rejected.
    func submit(_ work: @escaping @Sendable () -> Void) -> Bool

    /// A seed for a random number generator. Each call returns another one.
    func nextSeed() -> UInt64

    /// A pool whose jobs do not wait for the jobs of other pools.
    func makePool(for work: PoolWork) -> BlockingPool
}

extension VirtualHost {
    package func makePool(for work: PoolWork) -> BlockingPool { BlockingPool(host: self) }
}

/// What the jobs of a pool do, which tells a virtual host how long they take.
package enum PoolWork: Sendable {
    /// Flushes, or anything else.
    case general
    /// Writes to the page cache or reads from it, which only sometimes wait for the disk.
    case cached
}

/// A source of events that a virtual loop watches instead of a descriptor.
package protocol VirtualSource: AnyObject {
    /// The current events, as the system would report them. A loop calls it only within its turn.
    var readiness: Readiness { get }
}
