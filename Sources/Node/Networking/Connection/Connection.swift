package import Core
package import System
package import Wire

/// A client connection of a listener. It delivers a request when the one before it was answered, unless the handler of
/// that one has called `allowOverlap`. Responses are sent in the order of the requests.
///
/// It runs on one loop. `respond`, `skipResponse`, `close`, `mute`, `unmute` and similar functions are thread-safe; all
/// others must be called on the loop. `ConnectionStage` lists the stages.
package final class Connection: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the loop only; thread-safe functions schedule their work there.

    /// Unique in its network, in the order of acceptance.
    package let id: UInt64
    package let listenerName: String
    package let security: SecurityProtocol
    package let peer: SocketAddress
    package let local: SocketAddress
    package let openedAt: Instant
    package let loop: EventLoop
    private let handler: any FrameHandler
    private let authenticator: (any FrameHandler)?
    private let principalName: @Sendable (String) -> String?
    private let denial: @Sendable (SocketAddress, String?) -> CloseReason?
    private let budget: (any ConnectionAdmission)?
    private let observer: (any ListenerObserver)?
    private let accepted: AcceptedConnections
    let socket: FramedSocket

    /// The handler's state for the connection. Only on the loop.
    package var userState: AnyObject?
    /// What the peer has said about itself, possibly before its login.
    package var software: ClientSoftware?
    /// The principal of the peer, from its certificate or from SASL. Only on the loop.
    package private(set) var principal = PeerPrincipal.anonymous {
        didSet {
            self.loginCount += 1
            self.socket.account = Account(of: self.principal.name)
        }
    }
    /// How often `principal` was set. It is cheaper to compare than hundreds of groups. Only on the loop.
    package private(set) var loginCount = 0
    /// The authenticator's state for the connection, which is kept after the authentication. Only on the loop.
    package var login: (any AnyObject & Sendable)?
    /// When the session expires unless the client re-authenticates (KIP-368). Only on the loop.
    package var sessionEnd = Instant.distantFuture
    /// Why the peer's credentials were rejected. This is then the reason of the close, even if the peer closes first. Only
    /// on the loop.
    package var loginFailure: String?
    private var stage: ConnectionStage
    /// Whether the connection has a place that is reserved for nodes, and its peer is not known to be one.
    private var isOnTrial: Bool
    private var order = ResponseOrder<OutgoingMessage>()
    private var diskHoldCount = 0
    /// When reading continues after `mute(for:)`.
    private var muteEnd: (instant: Instant, timer: TimerID)?
    private var pipelineMax: Int
    private let frameBytesMax: Int
    /// The limits of a login: the size of its frames and its duration.
    private let loginFrameBytesMax: Int
    private let handshakeMax: Interval

    /// The maximum frame size before authentication: the default of Kafka's `sasl.server.max.receive.size`.
    package static let unauthenticatedFrameBytesMax = 512 * 1024
    /// How long a node may take from its connect to its first request, with TLS and a login.
    private static let trialMax = Interval.seconds(5)

    init(accepted: AcceptedSocket, lane: Lane, listener: ListenerContext) {
        let configuration = listener.configuration
        self.id = accepted.id
        self.listenerName = configuration.name
        self.security = configuration.security
        self.peer = accepted.peer
        self.local = accepted.local
        self.openedAt = lane.loop.now
        self.loop = lane.loop
        self.handler = listener.handler
        self.authenticator = listener.authenticator
        self.principalName = configuration.principalName
        self.denial = configuration.denial
        self.budget = configuration.budget
        self.observer = listener.observer
        self.accepted = listener.accepted
        self.isOnTrial = accepted.isOnTrial
        self.pipelineMax = configuration.pipelineMax
        self.frameBytesMax = configuration.frameBytesMax
        self.loginFrameBytesMax = min(configuration.unauthenticatedFrameBytesMax, configuration.frameBytesMax)
        self.handshakeMax = configuration.handshakeMax
        self.stage = ConnectionStage(
            usesTLS: configuration.security.usesTLS, usesSASL: configuration.security.usesSASL)
        self.socket = FramedSocket(
            wire: accepted.wire, lane: lane,
            limits: FramedSocket.Limits(
                frameBytesMax: configuration.security.usesSASL ? self.loginFrameBytesMax : self.frameBytesMax,
                unsentBytesMax: configuration.unsentBytesMax, idleMax: configuration.idleMax),
            tls: accepted.tls)
        self.socket.requestMemory = configuration.requestMemory
    }

    /// Starts to serve the peer. Call it once on the loop.
    func begin() {
        self.loop.assertInEventLoop()
        self.socket.begin(owner: self, handshakeMax: self.handshakeMax)
        guard !self.socket.isClosed else { return }
        // The lists of addresses may have changed since the listener checked them, and before that change could close
        // this connection.
        if let denial = self.denial(self.peer, nil) { return self.socket.close(denial) }
        if !self.security.usesTLS, self.closeIfUserDenied() { return }
        if self.isOnTrial { _ = self.loop.schedule(after: Self.trialMax) { [weak self] in self?.closeIfOnTrial() } }
        self.progress(self.stage.begin())
    }

    /// The peer is a node. It keeps a reserved place, and its requests never wait for the memory of those of clients. Only
    /// on the loop.
    package func admitAsNode() {
        self.isOnTrial = false
        if self.socket.memoryClaim == nil { self.socket.requestMemory = nil }
    }

    /// Closes the connection of a client if it has a place that is reserved for nodes. Only on the loop.
    package func closeIfOnTrial() {
        guard self.isOnTrial, !self.isClosed else { return }
        self.observer?.connectionRefused(from: self.peer, listener: self.listenerName, reason: .tooFewDescriptors)
        self.socket.close(.tooFewDescriptors)
    }

    /// Closes the connection if its principal, which is final without SASL, must not connect from its address.
    private func closeIfUserDenied() -> Bool {
        guard !self.security.usesSASL, let denial = self.denial(self.peer, self.principal.name) else { return false }
        self.socket.close(denial)
        return true
    }

    private func progress(_ effect: ConnectionStage.OnProgress) {
        switch effect {
        case .beginHandshake, .ignore:
            break
        case .beginAuthentication:
            self.authenticator?.connectionOpened(self)
        case .reportOpened:
            self.liftLoginLimits()
            self.handler.connectionOpened(self)
        }
    }

    private func liftLoginLimits() {
        self.socket.limits.frameBytesMax = self.frameBytesMax
        self.socket.handshakeEnded()
    }

    /// The size of received frames, without TLS overhead. Only on the loop.
    package var bytesIn: UInt64 { self.socket.bytesIn }

    /// The size of frames written to the socket, without TLS overhead. Only on the loop.
    package var bytesOut: UInt64 { self.socket.bytesOut }

    /// Whether the connection is closed or closing. Only on the loop.
    package var isClosed: Bool { self.socket.isClosed }

    /// The requests that have begun and whose responses are not sent yet. Only on the loop.
    package var outstandingCount: Int { self.order.outstanding }

    /// Whether the TLS handshake and the login are complete, so that `principal` is known. Only on the loop.
    package var isOpen: Bool { self.stage.stage == .open }
}

// MARK: Responses

extension Connection {
    /// Sends the bytes and file regions of the writer as the response to the request of `slot`, after the responses to
    /// earlier requests. Has no effect on a closed connection. Thread-safe.
    package func respond(_ slot: ResponseSlot, _ writer: consuming ByteWriter) {
        self.respond(slot, OutgoingMessage(writer, tag: slot.sequence))
    }

    /// The same for an encoded response.
    package func respond(_ slot: ResponseSlot, _ frame: ByteSlice) {
        self.respond(slot, OutgoingMessage(frame, tag: slot.sequence))
    }

    private func respond(_ slot: ResponseSlot, _ message: OutgoingMessage) {
        if self.loop.isInEventLoop {
            self.fulfil(slot, with: message)
        } else {
            self.loop.execute { self.fulfil(slot, with: message) }
        }
    }

    /// Completes the request of `slot` without a response, for example with `acks=0`. Thread-safe.
    package func skipResponse(_ slot: ResponseSlot) {
        if self.loop.isInEventLoop {
            self.fulfil(slot, with: nil)
        } else {
            self.loop.execute { self.fulfil(slot, with: nil) }
        }
    }

    /// Closes the connection. Pending responses are sent only if the socket accepts them immediately. Thread-safe.
    package func close(_ reason: CloseReason) {
        self.onLoop { $0.socket.close(reason) }
    }

    /// Stops reading, and closes the connection when all pending responses were sent. Thread-safe.
    package func closeWhenSent(_ reason: CloseReason) {
        self.onLoop { $0.socket.closeWhenSent(reason) }
    }

    /// Stops reading requests until `unmute`, for throttling. Thread-safe.
    package func mute() {
        self.onLoop { $0.socket.pause(.muted) }
    }

    /// Stops reading requests for at least `wait`, for throttling. Thread-safe.
    package func mute(for wait: Interval) {
        self.onLoop { $0.muteNow(for: wait) }
    }

    private func muteNow(for wait: Interval) {
        // A timer would retain the closed connection.
        guard !self.isClosed else { return }
        let end = self.loop.now + wait
        if let muteEnd = self.muteEnd {
            guard end > muteEnd.instant else { return }
            self.loop.cancel(muteEnd.timer)
        }
        self.socket.pause(.muted)
        let timer = self.loop.schedule(at: end) {
            self.muteEnd = nil
            self.socket.resume(.muted)
        }
        self.muteEnd = (end, timer)
    }

    /// Continues reading. Thread-safe.
    package func unmute() {
        self.onLoop { $0.socket.resume(.muted) }
    }

    /// The latest request has taken effect, and only its response is missing. If the next request has the API key `key`,
    /// it begins at once. Call it before responding. Only on the loop.
    package func allowOverlap(ofKey key: Int16) {
        self.loop.assertInEventLoop()
        self.order.allowOverlap(key)
        self.socket.resume(.order)
    }

    /// Whether earlier responses are known to wait for the socket. Other threads than the loop get false.
    package var hasUnsentOutput: Bool { self.loop.isInEventLoop && !self.socket.output.isEmpty }

    /// Allows at least `count` requests in flight from now on. Only on the loop.
    package func deepenPipeline(to count: Int) {
        self.loop.assertInEventLoop()
        self.pipelineMax = max(self.pipelineMax, count)
        if self.order.outstanding < self.pipelineMax { self.socket.resume(.pipeline) }
    }

    /// The peer is another broker, which should be the first to notice if this process dies. Only on the loop.
    package func closeFirstOnExit() {
        self.loop.assertInEventLoop()
        if !self.isClosed { self.socket.exitNotice.begin(for: self.socket.wire) }
    }

    /// Stops delivering requests until `releaseFromDisk` has been called as many times, because data from the peer must be
    /// written to the disk first. From any thread; on the loop, within `receive`, before the next frame.
    package func holdForDisk() {
        self.onLoop {
            $0.diskHoldCount += 1
            $0.socket.pause(.disk)
        }
    }

    /// Ends one `holdForDisk`. From any thread.
    package func releaseFromDisk() {
        self.onLoop {
            $0.diskHoldCount -= 1
            if $0.diskHoldCount == 0 { $0.socket.resume(.disk) }
        }
    }

    /// The peer begins to re-authenticate. The limits of a login apply until `authenticated`. Only on the loop.
    package func beginReauthentication() {
        self.socket.limits.frameBytesMax = self.loginFrameBytesMax
        self.socket.handshakeBegan(timeout: self.handshakeMax)
    }

    /// The peer is authenticated, or has re-authenticated, and the following frames are requests. Only on the loop.
    package func authenticated(as principal: PeerPrincipal) {
        self.loop.assertInEventLoop()
        self.principal = principal
        if self.isOpen { self.liftLoginLimits() }
        self.progress(self.stage.authenticated())
    }

    private func onLoop(_ body: @escaping @Sendable (Connection) -> Void) {
        if self.loop.isInEventLoop {
            body(self)
        } else {
            self.loop.execute { body(self) }
        }
    }

    private func fulfil(_ slot: ResponseSlot, with message: OutgoingMessage?) {
        guard !self.socket.isClosed else { return }
        self.order.fulfil(slot, with: message)
        while let next = self.order.next() { self.socket.send(next) }
        if self.order.outstanding == 0 { self.socket.resume(.order) }
        if self.order.outstanding <= self.pipelineMax / 2 { self.socket.resume(.pipeline) }
    }
}

// MARK: Socket events

extension Connection: FramedSocketOwner {
    var isBusy: Bool { self.socket.stream?.isBusy ?? (self.order.outstanding > 0) }

    func socketSecured() {
        if let subject = self.socket.tls?.peerName {
            guard let name = self.principalName(subject) else {
                self.socket.close(.authenticationFailed("ssl.principal.mapping.rules has no rule for \(subject)"))
                return
            }
            self.principal = PeerPrincipal(name: name)
        }
        if self.closeIfUserDenied() { return }
        self.progress(self.stage.secured())
    }

    func mayReceive(key: Int16?) -> Bool { self.order.mayBegin(key) }

    func socketReceived(_ frame: ByteSlice) {
        let slot = self.order.open()
        if self.order.outstanding >= self.pipelineMax { self.socket.pause(.pipeline) }
        if self.stage.stage == .authenticating {
            self.authenticator?.receive(frame, slot: slot, on: self)
        } else {
            self.handler.receive(frame, slot: slot, on: self)
        }
    }

    func socketSent(tag: UInt64) {
        self.handler.responseSent(ResponseSlot(sequence: tag), at: self.loop.clock.monotonic, on: self)
    }

    func socketAbandoned() {
        self.order.removeAll()
        self.userState = nil
        self.login = nil
    }

    func socketClosed(_ reason: CloseReason) {
        let reason = self.loginFailure.map(CloseReason.authenticationFailed) ?? reason
        self.order.removeAll()
        if let muteEnd = self.muteEnd { self.loop.cancel(muteEnd.timer) }
        self.muteEnd = nil
        self.accepted.remove()
        self.budget?.release(self.peer.host, on: self.listenerName)
        let wasAuthenticating = self.stage.stage == .authenticating
        switch self.stage.close() {
        case .reportClosed:
            self.handler.connectionClosed(self, reason: reason)
        case .reportFailedHandshake:
            if wasAuthenticating { self.authenticator?.connectionClosed(self, reason: reason) }
            self.observer?.handshakeFailed(of: self, reason: reason)
        case .ignore:
            break
        }
    }
}
