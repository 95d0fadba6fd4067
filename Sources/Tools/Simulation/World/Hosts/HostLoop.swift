import Core
import System

/// An event loop of a host, with the time of its next iteration.
final class HostLoop {
    let loop: EventLoop
    unowned let host: SimulatedHost
    /// The slot of the loop in the world's table.
    var slot: UInt32 = 0
    var generation: UInt32 = 0
    /// The time of the next iteration. Events for other times are outdated.
    private var dueAt = Int64.max
    /// The end of the current iteration.
    private var busyUntil: Int64 = 0
    /// Whether an iteration was due while the host was paused, or the loop blocked.
    private var isDeferred = false
    /// Whether the last iteration has met a disk that hangs. The next one waits for the disk.
    var isBlocked = false

    init(loop: EventLoop, host: SimulatedHost) {
        self.loop = loop
        self.host = host
    }

    /// Schedules an iteration at `time`, or after the current one if that ends later.
    func schedule(at time: Int64) {
        let time = max(time, self.busyUntil)
        guard time < self.dueAt else { return }
        self.dueAt = time
        self.host.world.queue.push(.turn, at: time, slot: self.slot, generation: self.generation)
    }

    func takeTurn(_ event: EventQueue.Event) -> Bool {
        guard event.time == self.dueAt, !self.host.isHalted else { return false }
        guard !self.host.isPaused, !self.isBlocked else {
            self.isDeferred = true
            self.dueAt = .max
            return false
        }
        self.dueAt = .max
        let world = self.host.world
        self.host.beginActivity(of: self.loop.name)
        let next = self.loop.turn()
        self.isBlocked = self.host.isStuck && !(self.host.hasMetadataDisk && self.loop.name == "metadata")
        self.busyUntil = world.now.nanoseconds + self.host.endActivity()
        world.trace.record(
            Trace.Entry(
                time: world.now, kind: .turn, host: self.host.number, subject: self.slot,
                amount: next.map(\.nanoseconds) ?? -1))
        if let next, self.host.isAlive { self.schedule(at: self.host.clock.world(at: next).nanoseconds) }
        return true
    }

    func resume() {
        guard self.isDeferred else { return }
        self.isDeferred = false
        self.schedule(at: self.host.world.now.nanoseconds)
    }
}
