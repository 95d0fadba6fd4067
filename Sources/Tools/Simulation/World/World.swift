package import Core
import System

/// A simulation in virtual time: machines with their disks, the network between them, clients and faults, all derived
/// from one seed.
///
/// Everything runs on the thread that calls `step`: iterations of event loops, jobs of blocking pools, network
/// deliveries, faults and actions of clients. Events at the same time run in the order in which they were scheduled.
/// Nothing depends on real time, on memory addresses or on the order of a `Dictionary` or `Set`, so the same seed has
/// the same trace on every machine.
package final class World: @unchecked Sendable {
    // Unchecked: only one thread at a time uses a world and its objects. The caller ensures that.

    package let seed: UInt64
    package let random: RandomTree
    /// The virtual time since the start of the world.
    package internal(set) var now = Instant(nanoseconds: 0)
    /// The number of events so far.
    package private(set) var eventCount: UInt64 = 0
    package var trace: Trace
    package private(set) lazy var network = SimulatedNetwork(world: self, random: self.random.branch("network"))
    /// Called after every event to check invariants. It must not schedule anything that depends on how often it is
    /// called.
    package var afterEvent: (() -> Void)?

    /// The number of the host that the current event affects; -1 if it may affect all hosts.
    package private(set) var activeHost: Int32 = -1
    /// Whether the current event may have changed the memory of a process.
    package private(set) var isActive = false

    /// Whether `afterEvent` is running.
    package private(set) var isWatched = false

    var queue = EventQueue()
    var loops = SlotTable<HostLoop>()
    var jobs = SlotTable<Job>()
    private var actions = SlotTable<Action>()
    private(set) var hosts: [SimulatedHost] = []

    private struct Action {
        let host: Int32
        /// Nil for an action that is neither traced nor changes the memory of a process.
        let label: String?
        let perform: () -> Void
    }

    struct Job {
        let host: SimulatedHost
        let pool: HostPool
        /// False if its disk is not among those that hang.
        let mayHang: Bool
        let work: @Sendable () -> Void
    }

    /// - Parameter traceCapacity: the number of entries that the trace keeps.
    package init(seed: UInt64, traceCapacity: Int = 200) {
        self.seed = seed
        self.random = RandomTree(seed: seed)
        self.trace = Trace(seed: seed, capacity: traceCapacity)
    }

    // MARK: - Hosts

    /// Creates a process on a machine: one lifetime of a node, or a client.
    ///
    /// - Parameter machine: the name of the machine, which must have no running process.
    package func makeHost(on machine: String) -> SimulatedHost {
        let machine = self.network.machine(machine)
        precondition(machine.host == nil, "\(machine.name) has a running process")
        let number = Int32(self.hosts.count)
        let host = SimulatedHost(
            world: self, machine: machine, number: number, random: self.random.branch("host", UInt64(number)))
        self.hosts.append(host)
        machine.host = host
        machine.hasPower = true
        return host
    }

    // MARK: - Actions

    /// Identifies a scheduled action.
    package struct ActionID: Hashable, Sendable {
        let slot: UInt32
        let generation: UInt32
    }

    /// Performs `action` after `interval`.
    ///
    /// - Parameters:
    ///   - kind: `fault`, `client` or `check`.
    ///   - host: the number of the affected host, for the trace.
    ///   - label: a short description for the trace.
    @discardableResult
    package func schedule(
        after interval: Interval, _ kind: EventKind, host: Int32 = -1, label: String, _ action: @escaping () -> Void
    ) -> ActionID {
        precondition(interval >= .zero, "the interval must not be negative")
        let (slot, generation) = self.actions.insert(Action(host: host, label: label, perform: action))
        self.queue.push(kind, at: (self.now + interval).nanoseconds, slot: slot, generation: generation)
        return ActionID(slot: slot, generation: generation)
    }

    /// Performs work that changes no process, such as a step of the object store. No node is inspected after it.
    func schedule(outsideOfHosts work: @escaping () -> Void, after interval: Interval) {
        let (slot, generation) = self.actions.insert(Action(host: -1, label: nil, perform: work))
        self.queue.push(.check, at: (self.now + interval).nanoseconds, slot: slot, generation: generation)
    }

    /// Cancels an action, unless it was already performed.
    package func cancel(_ id: ActionID) {
        self.actions.remove(id.slot, id.generation)
    }

    /// Adds a line to the trace.
    package func note(_ kind: EventKind, host: Int32 = -1, _ text: @autoclosure () -> String) {
        self.trace.keep(
            Trace.Entry(time: self.now, kind: kind, host: host, subject: 0, amount: 0, text: text()))
    }

    // MARK: - Events

    /// Runs the next event. Returns false if there is none.
    @discardableResult
    package func step() -> Bool {
        while let event = self.queue.pop() {
            self.now.nanoseconds = max(self.now.nanoseconds, event.time)
            guard self.perform(event) else { continue }
            self.eventCount += 1
            self.isWatched = true
            self.afterEvent?()
            self.isWatched = false
            return true
        }
        return false
    }

    /// Runs all events before `end`, then sets the time to `end`.
    package func run(until end: Instant) {
        while let time = self.queue.earliest, time < end.nanoseconds { self.step() }
        self.now = max(self.now, end)
    }

    package func run(for interval: Interval) {
        self.run(until: self.now + interval)
    }

    /// Runs events until `condition` returns true or `limit` has elapsed. Returns the last result of `condition`.
    package func run(atMost limit: Interval, until condition: () -> Bool) -> Bool {
        let end = self.now + limit
        while !condition() {
            guard let time = self.queue.earliest, time < end.nanoseconds else { return false }
            self.step()
        }
        return true
    }

    /// Returns false if the event was cancelled.
    private func perform(_ event: EventQueue.Event) -> Bool {
        switch event.kind {
        case .turn:
            guard let seat = self.loops.element(event.slot, event.generation) else { return false }
            (self.isActive, self.activeHost) = (true, seat.host.number)
            return seat.takeTurn(event)
        case .job:
            guard let job = self.jobs.remove(event.slot, event.generation) else { return false }
            (self.isActive, self.activeHost) = (true, job.host.number)
            return job.host.run(job, number: event.slot)
        case .delivery:
            self.isActive = false
            return self.network.deliver(event)
        case .fault, .client, .check:
            guard let action = self.actions.remove(event.slot, event.generation) else { return false }
            (self.isActive, self.activeHost) = (action.label != nil, -1)
            self.trace.record(
                Trace.Entry(
                    time: self.now, kind: event.kind, host: action.host, subject: event.slot, amount: 0,
                    text: action.label))
            action.perform()
            return true
        }
    }
}
