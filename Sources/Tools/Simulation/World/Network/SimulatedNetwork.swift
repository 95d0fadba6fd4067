package import Core
import Glibc
import Networking

/// The machines of a world and the links between them.
package final class SimulatedNetwork {
    unowned let world: World
    package private(set) var machines: [SimulatedMachine] = []
    private var byName: [String: Int] = [:]
    /// The links by index of the sending and of the receiving machine.
    private var links: [[SimulatedLink]] = []
    private let random: RandomTree
    private var generator: SeededRandom
    private var arrivals = SlotTable<NetworkArrival>()

    /// The size of the socket buffers for one direction of a connection, in bytes.
    package var window = 256 * 1024
    /// The time after which a sender closes a connection whose peer does not respond.
    package var patience = Interval.seconds(10)
    /// The additional time after which keepalive probes close the other end of such a connection.
    package var probing = Interval.seconds(20)
    /// One of this many sent pieces arrives in two parts; 0 for none.
    package var splitOneOf: UInt64 = 16
    /// The default links within a zone and between zones.
    package var nearLink = SimulatedLink(latency: .microseconds(50), jitter: .microseconds(100))
    package var farLink = SimulatedLink(latency: .microseconds(500), jitter: .microseconds(500))

    init(world: World, random: RandomTree) {
        self.world = world
        self.random = random
        self.generator = random.generator
    }

    deinit {
        for arrival in self.arrivals.elements { (arrival as? SimulatedStream)?.forget() }
    }

    // MARK: - Machines

    /// Adds a machine. By default, its clocks deviate slightly from virtual time.
    @discardableResult
    package func addMachine(_ name: String, zone: String, clock: HostClock? = nil) -> SimulatedMachine {
        precondition(self.byName[name] == nil, "machine \(name) exists already")
        let index = self.machines.count
        precondition(index < 250, "a network has at most 250 machines")
        var random = self.random.branch("clock", UInt64(index)).generator
        let drawn = HostClock(
            drift: Int64.random(in: -200...200, using: &random),
            start: Instant(nanoseconds: Int64.random(in: 1...1_000_000, using: &random) * 1_000_000_000),
            wallStart: Self.epoch + Int64.random(in: -50...50, using: &random))
        let machine = SimulatedMachine(
            name: name, zone: zone, address: "10.0.0.\(index + 1)", index: index, clock: clock ?? drawn)
        self.byName[name] = index
        self.byName[machine.address] = index
        self.machines.append(machine)
        for other in self.machines.dropLast() {
            self.links[other.index].append(other.zone == zone ? self.nearLink : self.farLink)
        }
        self.links.append(self.machines.map { $0.zone == zone ? self.nearLink : self.farLink })
        return machine
    }

    /// 2026-01-01 UTC in milliseconds.
    static let epoch: Int64 = 1_767_225_600_000

    package func machine(_ name: String) -> SimulatedMachine {
        guard let index = self.byName[name] else { preconditionFailure("unknown machine \(name)") }
        return self.machines[index]
    }

    /// The machines in a zone.
    package func machines(in zone: String) -> [SimulatedMachine] { self.machines.filter { $0.zone == zone } }

    // MARK: - Links

    package func link(from one: SimulatedMachine, to two: SimulatedMachine) -> SimulatedLink {
        self.links[one.index][two.index]
    }

    /// Changes the link from one machine to another.
    package func changeLink(
        from one: SimulatedMachine, to two: SimulatedMachine, _ change: (inout SimulatedLink) -> Void
    ) {
        change(&self.links[one.index][two.index])
    }

    /// Cuts the link from one machine to another. It needs the same number of `mend` calls to work again.
    package func cut(from one: SimulatedMachine, to two: SimulatedMachine) {
        self.links[one.index][two.index].cuts += 1
    }

    package func mend(from one: SimulatedMachine, to two: SimulatedMachine) {
        precondition(self.links[one.index][two.index].isCut, "the link was not cut")
        self.links[one.index][two.index].cuts -= 1
    }

    /// Removes all cuts.
    package func mendAll() {
        for one in self.links.indices { for two in self.links[one].indices { self.links[one][two].cuts = 0 } }
    }

    /// - Parameter port: that of the listener.
    func canPass(from one: SimulatedMachine, to two: SimulatedMachine, port: UInt16) -> Bool {
        let link = self.links[one.index][two.index]
        return two.hasPower && !link.isCut && (link.brokerCuts == 0 || port == SimulatedLink.controllerPort)
    }

    /// The time that a piece of `count` bytes needs, in nanoseconds.
    func delay(from one: SimulatedMachine, to two: SimulatedMachine, count: Int) -> Int64 {
        if one === two { return 5_000 + Int64(self.generator.next() & 0x3fff) }
        let link = self.links[one.index][two.index]
        var delay = link.latency.nanoseconds
        if link.jitter.nanoseconds > 0 {
            delay += Int64(self.generator.next() % UInt64(link.jitter.nanoseconds + 1))
        }
        if link.bandwidth > 0 { delay += Int64(count) * 1_000_000_000 / link.bandwidth }
        return delay
    }

    /// The number of bytes in the first part of a piece of `count` bytes; usually all of them.
    func split(_ count: Int) -> Int {
        guard count > 1, self.splitOneOf > 0, self.generator.next() % self.splitOneOf == 0 else { return count }
        return 1 + Int(self.generator.next() % UInt64(count - 1))
    }

    // MARK: - Faults of connections

    /// The open connections between two machines, the oldest first: the end that connected and the end that accepted.
    private func connections(_ one: SimulatedMachine, _ two: SimulatedMachine?) -> [SimulatedStream] {
        self.arrivals.elements.compactMap { arrival in
            guard let stream = arrival as? SimulatedStream, stream.isOpen, stream.isConnector,
                let other = stream.other
            else { return nil }
            let (near, far) = (stream.host.machine, other.host.machine)
            let concerned =
                two.map { (near === one && far === $0) || (near === $0 && far === one) }
                ?? (near === one || far === one)
            return concerned ? stream : nil
        }
    }

    /// The ways in which connections break.
    package enum Break: Hashable, Sendable, CaseIterable {
        /// Both ends are reset, and data in flight is lost.
        case lost
        /// The connecting end is reset immediately. What it has sent still arrives later, possibly after the same data
        /// on another connection.
        case late
        /// Nothing arrives for a while, then everything does.
        case stalled
    }

    /// Breaks the connections of a machine to another machine or to all.
    ///
    /// - Parameter delay: the delay for `late` and `stalled`.
    package func breakConnections(
        of one: SimulatedMachine, to two: SimulatedMachine? = nil, _ kind: Break, delay: Interval
    ) {
        for stream in self.connections(one, two) {
            guard let other = stream.other else { continue }
            switch kind {
            case .lost:
                stream.fail(ECONNRESET)
                other.fail(ECONNRESET)
            case .late:
                other.breakLate(after: delay.nanoseconds)
                stream.fail(ECONNRESET)
            case .stalled:
                stream.stall(until: (self.world.now + delay).nanoseconds)
                other.stall(until: (self.world.now + delay).nanoseconds)
            }
        }
    }

    // MARK: - Connections

    func connect(
        from host: SimulatedHost, to name: String, port: UInt16, completion: @escaping ConnectionAttempt.Completion
    ) -> ConnectionAttempt {
        let attempt = ConnectionAttempt(
            from: host, to: self.byName[name].map { self.machines[$0] }, name: name, port: port, network: self,
            completion: completion)
        (attempt.slot, attempt.generation) = self.arrivals.insert(attempt)
        attempt.begin()
        return attempt
    }

    func makeStream(local: SocketAddress, peer: SocketAddress, host: SimulatedHost, isConnector: Bool)
        -> SimulatedStream
    {
        let stream = SimulatedStream(local: local, peer: peer, host: host, isConnector: isConnector, network: self)
        (stream.slot, stream.generation) = self.arrivals.insert(stream)
        return stream
    }

    /// The process of a host has ended. Its machine closes the open sockets.
    func hostEnded(_ host: SimulatedHost, losingPower: Bool) {
        for port in host.machine.listeners.keys.sorted() { host.machine.listeners[port]?.close() }
        for arrival in self.arrivals.elements {
            if let attempt = arrival as? ConnectionAttempt, attempt.host === host { attempt.cancel() }
            guard let stream = arrival as? SimulatedStream, stream.host === host, !stream.isGone else { continue }
            if losingPower { stream.vanish() } else { stream.close() }
        }
    }

    // MARK: - Events

    func schedule(_ arrival: NetworkArrival, at time: Int64) {
        self.world.queue.push(.delivery, at: time, slot: arrival.slot, generation: arrival.generation)
    }

    func schedule(_ arrival: NetworkArrival, after delay: Int64) {
        self.schedule(arrival, at: self.world.now.nanoseconds + delay)
    }

    func remove(_ arrival: NetworkArrival) {
        self.arrivals.remove(arrival.slot, arrival.generation)
    }

    /// Removes a connection that has no further events.
    func retire(_ stream: SimulatedStream) {
        guard let other = stream.other, stream.isDone, other.isDone else { return }
        for end in [stream, other] {
            end.unpair()
            self.remove(end)
        }
    }

    /// Returns whether the event had an effect.
    func deliver(_ event: EventQueue.Event) -> Bool {
        guard let arrival = self.arrivals.element(event.slot, event.generation), let news = arrival.arrive() else {
            return false
        }
        self.world.trace.record(
            Trace.Entry(
                time: self.world.now, kind: .delivery, host: news.host, subject: event.slot, amount: news.amount))
        return true
    }
}

/// The properties of a link between two machines in one direction.
package struct SimulatedLink: Hashable, Sendable {
    /// The minimum latency.
    package var latency: Interval
    /// The maximum additional latency, drawn for every piece.
    package var jitter: Interval
    /// The bandwidth in bytes per second; 0 for no limit.
    package var bandwidth: Int64
    /// The number of faults that currently cut the link.
    package internal(set) var cuts = 0
    /// The number of faults that cut it for all ports but that of controllers.
    package var brokerCuts = 0

    package static let controllerPort: UInt16 = 9093

    package init(latency: Interval, jitter: Interval, bandwidth: Int64 = 0) {
        self.latency = latency
        self.jitter = jitter
        self.bandwidth = bandwidth
    }

    package var isCut: Bool { self.cuts > 0 }
}
