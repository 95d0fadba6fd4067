import Core
import Glibc
import System
import Wire

/// Receives the events of a `FramedSocket` on its loop.
protocol FramedSocketOwner: AnyObject, Sendable {
    /// The TLS handshake is complete. Not called for sockets without TLS.
    func socketSecured()
    /// Whether the next frame, which begins with `key`, may be delivered or refused now. If not, it stays in the buffer
    /// and reading pauses until the owner resumes `.order`.
    func mayReceive(key: Int16?) -> Bool
    func socketReceived(_ frame: ByteSlice)
    /// All bytes of the message were written to the socket.
    func socketSent(tag: UInt64)
    /// No other calls follow. Never called within `close`.
    func socketClosed(_ reason: CloseReason)
    /// The node's loops were stopped. No other calls follow.
    func socketAbandoned()
    /// Whether the peer waits for a response. The idle timeout does not apply then.
    var isBusy: Bool { get }
}

/// A connected socket that sends and receives frames on one loop.
///
/// It reads unless it is paused, and borrows buffers only while bytes are pending. It sends at the end of each loop
/// iteration, so that all responses of an iteration are sent in one call.
final class FramedSocket: @unchecked Sendable {
    // Unchecked: accessed on the loop only, which the owner ensures.

    /// The reasons to pause reading.
    struct Pauses: OptionSet {
        let rawValue: UInt8
        /// Requested by the owner.
        static let muted = Pauses(rawValue: 1)
        /// Too many requests wait for their responses.
        static let pipeline = Pauses(rawValue: 2)
        /// Too many bytes wait to be sent.
        static let output = Pauses(rawValue: 4)
        /// The connection will be closed when all output was sent.
        static let closing = Pauses(rawValue: 8)
        /// A request must be completed before the next one starts.
        static let order = Pauses(rawValue: 16)
        /// Data from the peer must be written to the disk first.
        static let disk = Pauses(rawValue: 32)
        /// A large frame waits for `RequestMemory`.
        static let memory = Pauses(rawValue: 64)
    }

    struct Limits {
        var frameBytesMax: Int
        /// The number of unsent bytes at which reading pauses. It continues when half of them were sent.
        var unsentBytesMax: Int
        var idleMax: Interval?
    }

    let lane: Lane
    let wire: StreamEnd
    var limits: Limits
    var tls: TLSSession?
    var laneIndex = 0
    var exitNotice = ExitNotice()
    var requestMemory: RequestMemory?
    /// Whose requests take the memory.
    var account = Account(of: PeerPrincipal.anonymous.name)
    var memoryClaim: RequestMemory.Claim?
    var claimDeadline = Instant.distantFuture
    /// Takes the received bytes instead of the owner, if they are not frames.
    var stream: (any StreamReader)?
    private(set) var owner: (any FramedSocketOwner)?
    private(set) var isClosed = false
    private(set) var bytesIn: UInt64 = 0
    var bytesOut: UInt64 = 0

    private var registration: Registration?
    private var lastActivity: Instant
    /// Set until TLS and authentication are complete.
    private var handshakeDeadline: Instant?
    /// Set from the first re-authentication on.
    private var renewalTimeout: Interval?

    private var receive = ReceiveBuffer()
    private var receiveSize = ReceiveSize()
    private var frameTotal = FrameScan.prefixBytes
    private var lowWater = LowWaterMark.anything
    private(set) var pauses: Pauses = []
    private var isReading = false
    private var mustRead = false
    /// Whether the peer has finished sending while reading was paused.
    private var hasPeerFinished = false

    var output = OutputQueue()
    var finishedTags: [UInt64] = []
    /// Whether the socket accepted fewer bytes than offered.
    var isBlocked = false
    /// Set while another thread sends or reads the next output.
    var transfer: FileTransfer?
    private var isEndScheduled = false
    private var closeWhenSent: CloseReason?

    /// The maximum number of bytes read in one event, so that other connections are not delayed.
    private static let readBytesMax = 4 * 1024 * 1024
    /// The maximum number of bytes sent at once, so that other connections are not delayed.
    static let sentBytesMax = 4 * 1024 * 1024
    /// The same with TLS, which takes several times as long.
    static let securedBytesMax = 1024 * 1024

    init(wire: StreamEnd, lane: Lane, limits: Limits, tls: TLSSession?) {
        self.wire = wire
        self.lane = lane
        self.limits = limits
        self.tls = tls
        self.lastActivity = lane.loop.now
    }

    /// Starts to watch the socket. From now on the owner receives its events.
    func begin(owner: any FramedSocketOwner, handshakeMax: Interval?) {
        self.owner = owner
        self.handshakeDeadline = handshakeMax.map { self.lane.loop.now + $0 }
        self.lane.add(self)
        do {
            self.registration = try self.wire.register(on: self.lane.loop, for: self.interest, handler: self)
        } catch {
            self.close(.failed(error))
            return
        }
        if self.lane.isClosed { self.close(.shutdown) }
        // The client sends first.
        if self.tls != nil { self.readSoon() }
    }

    /// The peer authenticates itself again. The socket is closed unless `handshakeEnded` is called in time.
    func handshakeBegan(timeout: Interval) {
        self.renewalTimeout = timeout
        self.handshakeDeadline = self.lane.loop.now + timeout
        self.lane.deadlineChanged(self)
    }

    /// TLS and authentication are complete. From now on, only the idle timeout applies.
    func handshakeEnded() {
        self.handshakeDeadline = nil
    }

    private var interest: Interest {
        Interest(
            readable: self.pauses.isEmpty, writable: self.isBlocked, peerClosed: !self.hasPeerFinished)
    }

    func updateInterest() {
        guard !self.isClosed, let registration = self.registration else { return }
        self.lane.loop.setInterest(self.interest, of: registration)
    }
}

// MARK: Reading

extension FramedSocket: ReadinessHandler {
    func descriptorReady(_ readiness: Readiness) {
        if self.isBlocked, readiness.letsWrite {
            self.isBlocked = false
            self.flush()
            // TLS may have paused reading because it had to write first.
            if self.tls != nil { self.readSoon() }
        }
        guard !self.isClosed else { return }
        if self.pauses.isEmpty {
            if readiness.letsRead {
                self.read(untilEnd: readiness.ends)
            }
        } else if readiness.contains(.broken) {
            let number = self.wire.failure
            self.close(number == 0 ? .peerClosed : .failed(SystemError(number: number, operation: "socket")))
            return
        } else if readiness.contains(.peerClosed) {
            // Bytes that the peer sent before closing are still read when reading continues.
            if let stream = self.stream {
                stream.streamEnded()
            } else if self.receive.pending == 0, !self.wire.hasReadableBytes, self.tls?.hasUnreadBytes != true {
                self.close(.peerClosed)
                return
            }
            self.hasPeerFinished = true
        }
        self.updateInterest()
    }

    func pause(_ pause: Pauses) {
        guard !self.isClosed, !self.pauses.contains(pause) else { return }
        self.pauses.insert(pause)
        self.updateInterest()
    }

    func resume(_ pause: Pauses) {
        guard !self.isClosed, self.pauses.contains(pause) else { return }
        self.pauses.remove(pause)
        guard self.pauses.isEmpty else { return }
        self.updateInterest()
        // The kernel does not report bytes that are already buffered.
        guard !self.isReading else { return }
        self.readSoon()
    }

    /// Reads at the end of the iteration, even if the kernel reports nothing.
    private func readSoon() {
        guard !self.isClosed else { return }
        self.mustRead = true
        self.scheduleEnd()
    }

    private func read(untilEnd: Bool) {
        precondition(!self.isReading, "reading is already in progress")
        self.isReading = true
        self.lastActivity = self.lane.loop.now
        self.tls?.mayReceive()
        self.deliver()
        var budget = Self.readBytesMax
        while !self.isClosed, self.pauses.isEmpty {
            guard budget > 0 else {
                // The kernel reports its own unread bytes again, but not those that TLS has buffered.
                if self.tls != nil { self.readSoon() }
                break
            }
            let room = self.receive.room(
                total: self.frameTotal, size: self.receiveSize.bytes, pool: self.lane.buffers)
            let count = self.receiveBytes(room)
            guard count > 0 else { break }
            self.receive.received(count)
            self.receiveSize.received(count, offered: room.count)
            self.bytesIn += UInt64(count)
            budget -= count
            self.deliver()
            if count < room.count, self.tls == nil, !untilEnd { break }
        }
        self.isReading = false
        guard !self.isClosed else { return }
        self.receive.releaseIfEmpty(to: self.lane.buffers)
        if self.pauses.contains(.memory) { self.receive.shrink(pool: self.lane.buffers) }
        self.updateLowWater()
    }

    /// Within a large frame, the kernel reports only after a minimum number of bytes has arrived, instead of for every
    /// packet.
    private func updateLowWater() {
        // TLS may hold the front of a record, which it decrypts only as a whole.
        let missing = self.frameTotal - self.receive.pending - (self.tls == nil ? 0 : TLSSession.recordBytesMax)
        let wanted =
            self.pauses.isEmpty && !self.mustRead ? LowWaterMark.bytes(missing: missing) : LowWaterMark.anything
        guard wanted != self.lowWater else { return }
        self.lowWater = wanted
        self.wire.setLowWater(wanted)
    }

    /// The number of bytes read into `room`; 0 if there are none now or if the socket was closed because of an error.
    private func receiveBytes(_ room: UnsafeMutableRawBufferPointer) -> Int {
        if let tls = self.tls { return self.receiveSecured(room, tls) }
        let count = self.wire.receive(into: room)
        if count > 0 { return count }
        if count == 0 {
            self.close(.peerClosed)
        } else if count != -Int(EAGAIN) {
            self.close(.failed(SystemError(number: Int32(-count), operation: "recv")))
        }
        return 0
    }

    /// Delivers the complete frames in the buffer until reading is paused.
    private func deliver() {
        if let stream = self.stream {
            // A copy, so that a paused connection keeps no buffer of the loop.
            if self.receive.pending > 0 { stream.streamReceived(self.receive.take(0..<self.receive.pending).array) }
            return
        }
        while !self.isClosed, self.pauses.isEmpty {
            switch self.receive.scan(limit: self.limits.frameBytesMax) {
            case .frame(let payload):
                guard self.owner?.mayReceive(key: self.receive.key(of: payload)) != false else {
                    return self.pause(.order)
                }
                let frame = self.receive.take(payload)
                self.releaseMemory()
                self.owner?.socketReceived(frame)
            case .incomplete(let total):
                self.frameTotal = total
                if self.requestMemory != nil { self.claimMemory(total, received: self.receive) }
                return
            case .refused(let error):
                guard self.owner?.mayReceive(key: nil) != false else { return self.pause(.order) }
                self.close(.badFrame(error))
            }
        }
    }
}

// MARK: Sending

extension FramedSocket: IterationEndHandler {
    /// Sends `message` at the end of the iteration.
    func send(_ message: OutgoingMessage) {
        guard !self.isClosed else { return }
        self.output.append(message)
        if self.output.unsentBytes >= self.limits.unsentBytesMax { self.pause(.output) }
        if !self.isBlocked, self.transfer == nil { self.scheduleEnd() }
    }

    func scheduleEnd() {
        guard !self.isEndScheduled else { return }
        self.isEndScheduled = true
        self.lane.loop.callAtIterationEnd(self)
    }

    func iterationEnded() {
        self.isEndScheduled = false
        guard !self.isClosed else { return }
        if self.mustRead {
            self.mustRead = false
            if self.pauses.isEmpty { self.read(untilEnd: true) }
        }
        if self.isBlocked { self.updateInterest() } else { self.flush() }
    }

    /// Sends as much as the socket accepts.
    func flush() {
        guard !self.isClosed, self.transfer == nil else { return }
        let before = self.output.unsentBytes
        if let tls = self.tls { self.flushSecured(tls) } else { self.flushPlain() }
        self.noteSent(before - self.output.unsentBytes)
    }

    /// Reports the complete messages after `sent` bytes have left the queue, and resumes what has waited for them.
    func noteSent(_ sent: Int) {
        if sent > 0 {
            self.bytesOut += UInt64(sent)
            self.lastActivity = self.lane.loop.now
            self.reportSent()
        }
        guard !self.isClosed else { return }
        if self.output.unsentBytes <= self.limits.unsentBytesMax / 2 { self.resume(.output) }
        if self.output.isEmpty, !self.isBlocked, let reason = self.closeWhenSent {
            self.close(reason)
            return
        }
        self.updateInterest()
    }

    private func reportSent() {
        guard !self.finishedTags.isEmpty else { return }
        var tags: [UInt64] = []
        swap(&tags, &self.finishedTags)
        for tag in tags { self.owner?.socketSent(tag: tag) }
        tags.removeAll(keepingCapacity: true)
        if self.finishedTags.isEmpty { swap(&tags, &self.finishedTags) }
    }
}

// MARK: Closing

extension FramedSocket {
    /// When bytes were last sent or received.
    var silentSince: Instant { self.lastActivity }

    /// When the idle timeout expires.
    var idleDeadline: Instant {
        let idle = self.limits.idleMax.map { self.lastActivity + $0 } ?? .distantFuture
        return min(idle, self.handshakeDeadline ?? .distantFuture, self.claimDeadline)
    }

    /// The timeout of the handshake, of a claim of memory, or of idleness has expired.
    func expire() {
        if let deadline = self.handshakeDeadline, deadline <= self.lane.loop.now {
            // The responses of a re-authentication wait behind those to earlier requests.
            guard let timeout = self.renewalTimeout, self.owner?.isBusy == true else {
                return self.close(.handshakeTimeout)
            }
            self.handshakeDeadline = self.lane.loop.now + timeout
        } else if self.claimDeadline <= self.lane.loop.now {
            self.claimExpired()
        } else if self.owner?.isBusy == true {
            self.lastActivity = self.lane.loop.now
        } else {
            self.close(.idle)
        }
    }

    /// Stops reading, and closes the socket when all output was sent.
    func closeWhenSent(_ reason: CloseReason) {
        guard !self.isClosed, self.closeWhenSent == nil else { return }
        self.closeWhenSent = reason
        self.pause(.closing)
        self.scheduleEnd()
    }

    /// Closes the socket. Unless the reason is a socket error, output in memory that the socket accepts immediately
    /// is still sent.
    func close(_ reason: CloseReason) {
        guard !self.isClosed else { return }
        self.isClosed = true
        if !self.isBlocked, self.transfer == nil { self.sendLast(reason) }
        if let registration = self.registration { self.lane.loop.deregister(registration) }
        self.lane.remove(self)
        self.receive.giveBack(to: self.lane.buffers)
        self.releaseMemory()
        self.output.removeAll()
        self.tls?.free(to: self.lane.buffers)
        self.tls = nil
        self.exitNotice.end()
        self.closeWire()
        self.stream = nil
        let owner = self.owner
        self.owner = nil
        // The owner may have called this function, so it is notified after it has returned.
        self.lane.loop.execute { owner?.socketClosed(reason) }
    }

    /// The node's loops were stopped. Releases everything without notifying the owner.
    func abandon() {
        self.isClosed = true
        self.registration = nil
        self.output.removeAll()
        self.closeWire()
        self.stream = nil
        self.owner?.socketAbandoned()
        self.owner = nil
    }

    private func sendLast(_ reason: CloseReason) {
        switch reason {
        case .failed, .connectionRefused, .connectTimeout, .unresolved, .fileTruncated, .tlsFailed, .tooManyConnections,
            .tooFewDescriptors, .connectionsTooFast, .addressDenied:
            return
        case .peerClosed, .badFrame, .authenticationFailed, .handshakeTimeout, .idle, .requested, .shutdown:
            break
        }
        if let tls = self.tls { self.finishSecured(tls) } else { self.flushPlain() }
    }
}
