import Core
import System

/// Resources shared by the connections of a loop. Only on the loop.
final class Lane: @unchecked Sendable {
    // Unchecked: `loop`, `blocking`, `lookups` and `virtual` are constant and Sendable; other state is accessed on the
    // loop only.
    let loop: EventLoop
    let blocking: BlockingPool
    let lookups: RemoteCallThreads
    /// The simulated network; nil in a real process.
    let virtual: (any VirtualNetwork)?
    let buffers: BufferPool
    let scratch = GatherScratch()
    private var sockets: [FramedSocket] = []
    /// The outgoing connections created here, in simulations only, so that they can be abandoned.
    private var outgoing: [OutgoingConnection] = []
    private var sweep: (timer: TimerID, deadline: Instant)?
    private(set) var isClosed = false

    /// The minimum interval between two checks for idle connections.
    private static let sweepIntervalMin = Interval.milliseconds(500)

    init(
        loop: EventLoop, blocking: BlockingPool, lookups: RemoteCallThreads, virtual: (any VirtualNetwork)?,
        idleBufferBytes: Int
    ) {
        self.loop = loop
        self.blocking = blocking
        self.lookups = lookups
        self.virtual = virtual
        self.buffers = BufferPool(loop: loop, retainedBytesMax: idleBufferBytes)
    }

    func add(_ socket: FramedSocket) {
        socket.laneIndex = self.sockets.count
        self.sockets.append(socket)
        self.deadlineChanged(socket)
    }

    func remove(_ socket: FramedSocket) {
        let index = socket.laneIndex
        precondition(self.sockets[index] === socket)
        let last = self.sockets.removeLast()
        if last !== socket {
            self.sockets[index] = last
            last.laneIndex = index
        }
    }

    /// The deadline of the socket may now be earlier than the next check.
    func deadlineChanged(_ socket: FramedSocket) {
        let deadline = socket.idleDeadline
        guard deadline < .distantFuture else { return }
        if let sweep = self.sweep {
            guard deadline < sweep.deadline else { return }
            self.loop.cancel(sweep.timer)
        }
        self.scheduleSweep(at: deadline)
    }

    private func scheduleSweep(at deadline: Instant) {
        let timer = self.loop.schedule(at: deadline) { [weak self] in
            self?.sweep = nil
            self?.closeExpired()
        }
        self.sweep = (timer, deadline)
    }

    /// Closes expired connections. One timer is used for all connections, and it fires at the earliest deadline.
    private func closeExpired() {
        let now = self.loop.now
        for socket in self.sockets.reversed() where socket.idleDeadline <= now { socket.expire() }
        let earliest = self.sockets.reduce(Instant.distantFuture) { min($0, $1.idleDeadline) }
        guard earliest < .distantFuture else { return }
        self.scheduleSweep(at: max(earliest, now + Self.sweepIntervalMin))
    }

    /// Closes the accepted connection that has been idle for longest, excluding those of `listener`. Returns false if
    /// there is none.
    func closeIdlest(exceptOn listener: String) -> Bool {
        let idlest = self.sockets.filter { ($0.owner as? Connection).map { $0.listenerName != listener } ?? false }
            .min { $0.silentSince < $1.silentSince }
        idlest?.close(.tooManyConnections)
        return idlest != nil
    }

    var accepted: [Connection] { self.sockets.compactMap { $0.owner as? Connection } }

    /// Closes the accepted connections for which `reason` returns a reason.
    func closeAccepted(_ reason: (Connection) -> CloseReason?) {
        for socket in self.sockets.reversed() {
            guard let connection = socket.owner as? Connection, let reason = reason(connection) else { continue }
            socket.close(reason)
        }
    }

    /// Closes all connections, including those that are opened later.
    func close() {
        self.isClosed = true
        for socket in self.sockets.reversed() { socket.close(.shutdown) }
    }

    /// Releases all connections without notifications.
    func abandon() {
        self.isClosed = true
        let sockets = self.sockets
        self.sockets = []
        for socket in sockets { socket.abandon() }
        let outgoing = self.outgoing
        self.outgoing = []
        for connection in outgoing { connection.abandon() }
    }

    /// Registers a new outgoing connection. Simulations may call it from anywhere because they have one thread.
    /// Otherwise it has no effect.
    func remember(_ connection: OutgoingConnection) {
        if self.virtual != nil { self.outgoing.append(connection) }
    }

    /// Removes a closed outgoing connection.
    func forget(_ connection: OutgoingConnection) {
        if self.virtual != nil { self.outgoing.removeAll { $0 === connection } }
    }
}
