import Core
import Glibc
import System

/// Accepts the connections of a listening socket on one loop.
final class Acceptor: ReadinessHandler, @unchecked Sendable {
    // Unchecked: accessed on the loop only.
    private let socket: ListeningSocket
    private let loop: EventLoop
    private let context: ListenerContext
    private let network: Network
    private var registration: Registration?
    private var hasEnded = false
    /// A connection above the creation rate of the listener. It is served after a pause, before those in the backlog.
    private var early: (wire: StreamEnd, peer: SocketAddress)?
    /// Connections above the creation rate of their address. They are not read, and closed after a delay.
    private var unread: [UInt64: StreamEnd] = [:]

    /// The maximum number of connections accepted in one event, so that other connections are not delayed.
    private static let acceptedMax = 64
    /// How long accepting pauses if the connection limit is reached or if there are no free file descriptors.
    private static let pauseInterval = Interval.milliseconds(100)
    /// The maximum number of connections in `unread`, because each uses a file descriptor. Others are closed at once.
    private static let unreadMax = 256

    init(socket: ListeningSocket, loop: EventLoop, context: ListenerContext, network: Network) {
        self.socket = socket
        self.loop = loop
        self.context = context
        self.network = network
    }

    deinit {
        if !self.hasEnded { self.socket.close() }
    }

    func begin() {
        guard !self.hasEnded else { return }
        do {
            self.registration = try self.socket.register(on: self.loop, handler: self)
        } catch {
            self.context.observer?.acceptFailed(listener: self.context.configuration.name, error: error)
        }
    }

    func end() {
        guard !self.hasEnded else { return }
        self.hasEnded = true
        if let registration = self.registration, !self.loop.hasHalted { self.loop.deregister(registration) }
        self.socket.close()
        self.early?.wire.close()
        self.early = nil
        for wire in self.unread.values { wire.close() }
        self.unread = [:]
    }

    func descriptorReady(_ readiness: Readiness) {
        for _ in 0..<Self.acceptedMax {
            guard self.hasRoom else { return self.pause() }
            switch self.socket.accept() {
            case .accepted(let wire, let peer):
                // The check comes first, so that denied clients use up nothing that others need.
                guard self.context.configuration.denial(peer, nil) == nil else {
                    wire.close()
                    continue
                }
                guard self.take(wire, peer: peer) else { return }
            case .failed(let error):
                switch error.number {
                case EAGAIN:
                    return
                case EMFILE, ENFILE, ENOBUFS, ENOMEM:
                    self.context.observer?.acceptFailed(listener: self.context.configuration.name, error: error)
                    self.pause()
                    return
                case EINVAL:
                    return self.suspend()
                default:
                    // The client has already disconnected, or there was a network error. The next connection may be
                    // valid.
                    continue
                }
            }
        }
    }

    private var hasRoom: Bool {
        self.context.configuration.budget?.hasRoom(on: self.context.configuration.name) ?? true
    }

    /// Stops accepting for a short time. Clients wait in the backlog.
    private func pause(for interval: Interval = Acceptor.pauseInterval) {
        guard let registration = self.registration else { return }
        self.loop.setInterest([], of: registration)
        _ = self.loop.schedule(after: interval) { [weak self] in
            guard let self, !self.hasEnded else { return }
            if let early = self.early {
                // Another listener may have reached the connection limit in the meantime.
                guard self.hasRoom else { return self.pause() }
                self.early = nil
                guard self.accept(early.wire, peer: early.peer) else { return }
            }
            self.loop.setInterest(.readable, of: registration)
        }
    }

    /// The socket does not listen, for example because `ss --kill` has shut it down. It is always ready then, so it must not
    /// be watched.
    private func suspend() {
        if let registration = self.registration.take() { self.loop.deregister(registration) }
        _ = self.loop.schedule(after: Self.pauseInterval) { [weak self] in self?.begin() }
    }

    /// Accepts a connection now, or after a pause if the rate of new connections is too high.
    ///
    /// - Returns: false if no more connections can be accepted now.
    private func take(_ wire: StreamEnd, peer: SocketAddress) -> Bool {
        let configuration = self.context.configuration
        let wait = configuration.budget?.arrived(on: configuration.name, now: self.loop.now) ?? .zero
        guard wait > .zero else { return self.accept(wire, peer: peer) }
        self.early = (wire, peer)
        self.pause(for: wait)
        return false
    }

    /// Returns false if no more connections can be accepted now.
    private func accept(_ wire: StreamEnd, peer: SocketAddress) -> Bool {
        let configuration = self.context.configuration
        let accepted = self.network.accepted
        guard let place = accepted.add(of: configuration.peers) else {
            self.report(.tooFewDescriptors, peer)
            wire.close()
            self.pause()
            return false
        }
        switch configuration.budget?.acquire(peer.host, on: configuration.name, now: self.loop.now) {
        case .refused?:
            accepted.remove()
            self.report(.tooManyConnections, peer)
            wire.close()
            return true
        case .throttled(let wait)?:
            accepted.remove()
            self.report(.connectionsTooFast, peer)
            self.leaveUnread(wire, for: wait)
            return true
        case .acceptedInPlaceOfAnother?: self.network.closeIdlest(exceptOn: configuration.name)
        case .accepted?, nil: break
        }
        let local = wire.prepareAccepted(sendBufferBytes: configuration.sendBufferBytes)
        let id = self.network.nextConnectionID()
        let context = self.context
        let lane = self.network.nextLane()
        let isQueued = lane.loop.execute {
            var socket = AcceptedSocket(id: id, wire: wire, peer: peer, local: local, isOnTrial: place == .onTrial)
            do throws(TLSError) {
                if configuration.security.usesTLS {
                    socket.tls = try wire.session(configuration.tls, host: nil)
                }
            } catch {
                accepted.remove()
                configuration.budget?.release(peer.host, on: configuration.name)
                context.observer?.connectionRefused(
                    from: peer, listener: configuration.name, reason: .tlsFailed(error.reason))
                wire.close()
                return
            }
            let connection = Connection(accepted: socket, lane: lane, listener: context)
            connection.begin()
        }
        if !isQueued {
            accepted.remove()
            configuration.budget?.release(peer.host, on: configuration.name)
            wire.close()
        }
        return true
    }

    private func leaveUnread(_ wire: StreamEnd, for wait: Interval) {
        guard self.unread.count < Self.unreadMax else { return wire.close() }
        let id = self.network.nextConnectionID()
        self.unread[id] = wire
        _ = self.loop.schedule(after: wait) { [weak self] in self?.unread.removeValue(forKey: id)?.close() }
    }

    private func report(_ reason: CloseReason, _ peer: SocketAddress) {
        self.context.observer?.connectionRefused(
            from: peer, listener: self.context.configuration.name, reason: reason)
    }
}
