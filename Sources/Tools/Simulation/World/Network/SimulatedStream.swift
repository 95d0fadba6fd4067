import Core
import Glibc
import Networking
import System

/// One end of a connection with the semantics of TCP: bytes arrive in order or not at all, `close` sends the end of the
/// stream after the last byte, and a closed end resets a peer that continues to send.
///
/// If the link is cut, the sender retransmits until the link works or its timeout expires. The receiver notices the
/// loss only when it sends data or its own timeout expires.
final class SimulatedStream: NetworkArrival, VirtualStream, @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private enum Cargo {
        case bytes(Int)
        /// The end of the stream.
        case end
        case reset
    }

    private struct Segment {
        var time: Int64
        var cargo: Cargo
    }

    let local: SocketAddress
    let peer: SocketAddress
    let host: SimulatedHost
    /// Whether this end has opened the connection.
    let isConnector: Bool
    private unowned let network: SimulatedNetwork
    private(set) var other: SimulatedStream?

    /// The bytes sent to this end and not read yet, those that have arrived first.
    private var bytes = ByteQueue()
    private var arrived = 0
    private var segments: [Segment] = []
    private var firstSegment = 0
    private var isScheduled = false
    private var hasPeerFinished = false
    private(set) var failure: Int32 = 0
    /// Whether the process has closed this end or has exited.
    private(set) var isGone = false
    private var changed: (@Sendable () -> Void)?
    /// Whether a write has failed because the socket buffer was full.
    private var isBlocked = false

    /// Nothing arrives before this time.
    private var stalledUntil: Int64 = 0
    private var heldSince: Int64?
    private var retransmission = SimulatedStream.retransmissionMin

    /// The first and the maximum interval between retransmissions.
    private static let retransmissionMin: Int64 = 200_000_000
    private static let retransmissionMax: Int64 = 2_000_000_000

    init(local: SocketAddress, peer: SocketAddress, host: SimulatedHost, isConnector: Bool, network: SimulatedNetwork) {
        self.local = local
        self.peer = peer
        self.host = host
        self.isConnector = isConnector
        self.network = network
    }

    static func pair(_ one: SimulatedStream, _ two: SimulatedStream) {
        one.other = two
        two.other = one
    }

    /// Breaks the reference cycle between the two ends when the world is released.
    func forget() { self.other = nil }

    private var world: World { self.network.world }
    private var machine: SimulatedMachine { self.host.machine }
    var isOpen: Bool { !self.isGone && self.failure == 0 }

    // MARK: - VirtualStream

    var readiness: Readiness {
        guard !self.isGone else { return [] }
        var readiness: Readiness = []
        if self.arrived > 0 || self.hasPeerFinished || self.failure != 0 { readiness.insert(.readable) }
        if self.hasPeerFinished { readiness.insert(.peerClosed) }
        if self.failure != 0 {
            readiness.insert(.broken)
            readiness.insert(.writable)
        } else if let other = self.other, other.bytes.count < self.network.window {
            readiness.insert(.writable)
        }
        return readiness
    }

    var readableBytes: Int { self.arrived }

    func begin(_ changed: @escaping @Sendable () -> Void) {
        self.changed = changed
    }

    func receive(into room: UnsafeMutableRawBufferPointer) -> Int {
        let count = self.bytes.take(into: room, atMost: self.arrived)
        if count > 0 {
            self.arrived -= count
            self.other?.roomGrew()
            return count
        }
        if self.failure != 0 { return -Int(self.failure) }
        return self.hasPeerFinished ? 0 : -Int(EAGAIN)
    }

    func send(_ pieces: UnsafePointer<iovec>, count: Int) -> Int {
        guard self.failure == 0 else { return -Int(self.failure) }
        guard let other = self.other, !self.isGone, !self.host.isHalted else { return -Int(EPIPE) }
        var sent = 0
        for index in 0..<count {
            let room = self.network.window - other.bytes.count
            guard room > 0 else { break }
            let taken = min(room, pieces[index].iov_len)
            let piece = UnsafeRawBufferPointer(start: pieces[index].iov_base, count: taken)
            self.world.trace.mix(.digest(piece))
            other.bytes.append(piece)
            sent += taken
        }
        // A partial write would wait for room anyway.
        if other.bytes.count >= self.network.window { self.isBlocked = true }
        guard sent > 0 else { return -Int(EAGAIN) }
        let split = self.network.split(sent)
        other.expect(.bytes(split))
        if split < sent { other.expect(.bytes(sent - split)) }
        return sent
    }

    func close() {
        guard !self.isGone else { return }
        self.leave()
        if self.failure == 0 { self.other?.expect(self.arrived > 0 ? .reset : .end) }
        self.network.retire(self)
    }

    // MARK: - What befalls it

    /// Closes the connection with a reset.
    func reset() {
        guard !self.isGone else { return }
        self.leave()
        self.other?.expect(.reset)
        self.network.retire(self)
    }

    /// The machine has lost power. Does not notify the peer.
    func vanish() {
        self.leave()
        self.network.retire(self)
    }

    /// The connection fails at this end with an errno.
    func fail(_ number: Int32) {
        guard self.failure == 0 else { return }
        self.failure = number
        self.drop()
        self.changed?()
        self.network.retire(self)
    }

    /// Drops everything that is in flight to this end.
    private func drop() {
        self.bytes.truncate(to: self.arrived)
        self.segments.removeAll(keepingCapacity: true)
        self.firstSegment = 0
    }

    /// Data in flight to this end arrives after `delay`, and then the connection fails at this end.
    func breakLate(after delay: Int64) {
        self.stalledUntil = max(self.stalledUntil, self.world.now.nanoseconds + delay)
        self.expect(.reset)
    }

    /// Delays all deliveries until `time`.
    func stall(until time: Int64) {
        self.stalledUntil = max(self.stalledUntil, time)
    }

    private func leave() {
        self.isGone = true
        self.changed = nil
    }

    private func roomGrew() {
        guard self.isBlocked else { return }
        self.isBlocked = false
        self.changed?()
    }

    // MARK: - Arrival

    /// Schedules a delivery to this end.
    private func expect(_ cargo: Cargo) {
        guard let other = self.other else { return }
        let count = if case .bytes(let count) = cargo { count } else { 0 }
        var time = self.world.now.nanoseconds + self.network.delay(from: other.machine, to: self.machine, count: count)
        if let last = self.segments.last { time = max(time, last.time) }
        self.segments.append(Segment(time: time, cargo: cargo))
        self.scheduleArrival()
    }

    private func scheduleArrival() {
        guard !self.isScheduled, self.firstSegment < self.segments.count else { return }
        self.isScheduled = true
        self.network.schedule(self, at: self.segments[self.firstSegment].time)
    }

    override func arrive() -> (host: Int32, amount: Int64)? {
        self.isScheduled = false
        guard self.firstSegment < self.segments.count, let other = self.other else { return nil }
        let now = self.world.now.nanoseconds
        let port = self.isConnector ? self.peer.port : self.local.port
        if self.stalledUntil > now || !self.network.canPass(from: other.machine, to: self.machine, port: port) {
            self.hold(now, other)
            return (self.host.number, -1)
        }
        self.heldSince = nil
        self.retransmission = Self.retransmissionMin
        var amount = 0
        while self.firstSegment < self.segments.count, self.segments[self.firstSegment].time <= now {
            let cargo = self.segments[self.firstSegment].cargo
            self.firstSegment += 1
            amount += self.take(cargo, other)
        }
        if self.firstSegment == self.segments.count {
            self.segments.removeAll(keepingCapacity: true)
            self.firstSegment = 0
        } else if self.firstSegment > 64 {
            self.segments.removeFirst(self.firstSegment)
            self.firstSegment = 0
        }
        self.scheduleArrival()
        self.changed?()
        self.network.retire(self)
        return (self.host.number, Int64(amount))
    }

    private func take(_ cargo: Cargo, _ other: SimulatedStream) -> Int {
        switch cargo {
        case .bytes(let count):
            guard self.isOpen else {
                other.expect(.reset)
                return 0
            }
            self.arrived += count
            return count
        case .end:
            self.hasPeerFinished = true
        case .reset:
            if self.failure == 0 { self.failure = ECONNRESET }
        }
        return 0
    }

    /// The link is cut. Retransmits later, until the timeout of the sender.
    private func hold(_ now: Int64, _ other: SimulatedStream) {
        let since = self.heldSince ?? now
        self.heldSince = since
        if now - since > self.network.patience.nanoseconds {
            other.fail(ETIMEDOUT)
            self.drop()
            // The peer has given up. Keepalive probes close this end later.
            self.segments.append(
                Segment(time: now + self.network.probing.nanoseconds, cargo: .reset))
            self.stalledUntil = 0
            self.scheduleArrival()
            return
        }
        self.isScheduled = true
        let next = now + self.retransmission
        self.network.schedule(self, at: self.stalledUntil > now ? min(next, self.stalledUntil) : next)
        self.retransmission = min(self.retransmission * 2, Self.retransmissionMax)
    }

    /// Whether no further events can affect this end.
    var isDone: Bool { (self.isGone || self.failure != 0) && self.firstSegment == self.segments.count }

    func unpair() {
        self.other = nil
    }
}
