import Core
import Networking
import System
import Wire

/// Processes requests of connections that are not authenticated yet or are re-authenticating.
///
/// Only ApiVersions and the authentication requests are accepted. After a failure, the connection is closed with a
/// delay.
final class LoginHandler: FrameHandler {
    private let policy: LoginPolicy
    private let versions: any FrameHandler
    private let metrics: LoginMetrics
    private let threads: RemoteCallThreads
    private let addresses: AddressCheck

    /// - Parameters:
    ///   - versions: handles ApiVersions requests.
    ///   - threads: process tokens that may block.
    ///   - addresses: rejects users by their address.
    init(
        _ policy: LoginPolicy, versions: any FrameHandler, threads: RemoteCallThreads, metrics: LoginMetrics,
        addresses: AddressCheck
    ) {
        self.policy = policy
        self.addresses = addresses
        self.versions = versions
        self.threads = threads
        self.metrics = metrics
    }

    func connectionOpened(_ connection: Connection) {
        connection.login = ConnectionLogin(ServerLogin(self.policy, denial: self.denial(of: connection)))
    }

    private func denial(of connection: Connection) -> @Sendable (_ user: String) -> String? {
        let (addresses, peer) = (self.addresses, connection.peer)
        return { user in addresses.refusal(of: peer, user: user)?.description }
    }

    func connectionClosed(_ connection: Connection, reason: CloseReason) {}

    func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
        // Moved out of the connection while it is mutated.
        guard let state = connection.loginState, var login = state.underWay.take() else {
            preconditionFailure("no authentication is in progress")
        }
        let now = connection.loop.clock.wall
        if login.mayBlock(frame) {
            self.receiveElsewhere(frame, login, now, slot, connection)
        } else {
            let step = login.receive(frame, now: now)
            self.take(step, frame, login, state, slot, connection)
        }
    }

    /// Processes a frame on a thread that may block. The next frame waits until then.
    private func receiveElsewhere(
        _ frame: ByteSlice, _ login: ServerLogin, _ now: Timestamp, _ slot: ResponseSlot, _ connection: Connection
    ) {
        let isAccepted = self.threads.submit {
            var login = login
            let step = login.receive(frame, now: now)
            connection.loop.execute { [login] in
                // A closed connection has no state any more.
                guard !connection.isClosed, let state = connection.loginState else { return }
                // The address lists may have changed since the other thread checked them. Such a change does not close
                // this connection, because it has no user yet.
                if case .success(let success) = step, let reason = self.denial(of: connection)(success.login.name) {
                    self.refuse(nil, reason, slot, connection)
                } else {
                    self.take(step, frame, login, state, slot, connection)
                }
            }
        }
        if !isAccepted { self.refuse(nil, "too many pending authentications", slot, connection) }
    }

    private func take(
        _ step: ServerLogin.Step, _ frame: ByteSlice, _ login: ServerLogin, _ state: ConnectionLogin,
        _ slot: ResponseSlot, _ connection: Connection
    ) {
        switch step {
        case .answerVersions:
            state.underWay = login
            self.versions.receive(frame, slot: slot, on: connection)
        case .answer(let answer):
            state.underWay = login
            if let reason = login.announcedFailure { self.noteFailure(reason, of: connection) }
            connection.respond(slot, answer)
        case .success(let success):
            if let answer = success.answer {
                connection.respond(slot, answer)
            } else {
                connection.skipResponse(slot)
            }
            self.finish(success, state, connection)
        case .refuse(let answer, let reason):
            self.refuse(answer, reason, slot, connection)
        }
    }

    /// Starts a re-authentication (KIP-368). Returns false if it is not allowed, because the session does not expire or
    /// because the client re-authenticated less than a second ago.
    func beginRenewal(_ state: ConnectionLogin, on connection: Connection) -> Bool {
        guard let done = state.done else { preconditionFailure("the connection is not authenticated") }
        let now = connection.loop.now
        guard now >= state.renewableAt else { return false }
        state.renewableAt = now + Self.renewalIntervalMin
        connection.beginReauthentication()
        state.underWay = ServerLogin(self.policy, renewing: done, denial: self.denial(of: connection))
        return true
    }

    /// The same value as in Kafka.
    private static let renewalIntervalMin = Interval.seconds(1)

    private func finish(_ success: ServerLogin.Success, _ state: ConnectionLogin, _ connection: Connection) {
        let isRenewal = state.done != nil
        state.done = success.login
        state.tokenID = success.tokenID
        connection.sessionEnd = success.lifetime.map { connection.loop.now + $0 } ?? .distantFuture
        self.metrics.succeeded(isRenewal: isRenewal)
        connection.authenticated(
            as: PeerPrincipal(name: success.login.name, usesToken: success.tokenID != nil, groups: success.groups))
    }

    /// Counts the failure once. It is logged when the connection is closed, by either side.
    private func noteFailure(_ reason: String, of connection: Connection) {
        guard connection.loginFailure == nil else { return }
        connection.loginFailure = reason
        self.metrics.failed(isRenewal: connection.loginState?.done != nil)
    }

    private func refuse(_ answer: ByteSlice?, _ reason: String, _ slot: ResponseSlot, _ connection: Connection) {
        self.noteFailure(reason, of: connection)
        connection.mute()
        _ = connection.loop.schedule(after: self.policy.failureDelay) {
            if let answer { connection.respond(slot, answer) }
            connection.closeWhenSent(.authenticationFailed(reason))
        }
    }
}

/// The authentication state of a connection. Accessed only on its loop.
final class ConnectionLogin: @unchecked Sendable {
    // Unchecked: accessed on the connection's loop only, like all state of a connection.

    /// The authentication or re-authentication in progress.
    var underWay: ServerLogin?
    /// The completed authentication; nil before the first one.
    var done: ServerLogin.Renewed?
    /// The id of the delegation token of that authentication.
    var tokenID: String?
    /// The earliest time of the next re-authentication.
    var renewableAt = Instant(nanoseconds: .min)

    init(_ login: ServerLogin) {
        self.underWay = login
    }
}

extension Connection {
    /// Nil on a listener without SASL. Only on the loop.
    var loginState: ConnectionLogin? {
        // Only `LoginHandler` sets the state. A checked cast would cost as much as decoding a small request.
        self.login.map { unsafeDowncast($0, to: ConnectionLogin.self) }
    }
}
