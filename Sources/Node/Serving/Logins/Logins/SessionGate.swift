import Core
import Messages
import Networking
import System
import Wire

/// Checks the session of a connection before its requests are dispatched on listeners with SASL. Clients can
/// re-authenticate at any time. After the session has expired, all other requests close the connection.
final class SessionGate: FrameHandler {
    private let logins: LoginHandler
    private let next: any FrameHandler
    private let metrics: LoginMetrics

    init(_ logins: LoginHandler, next: any FrameHandler, metrics: LoginMetrics) {
        self.logins = logins
        self.next = next
        self.metrics = metrics
    }

    func connectionOpened(_ connection: Connection) { self.next.connectionOpened(connection) }

    func responseSent(_ slot: ResponseSlot, at instant: Instant, on connection: Connection) {
        self.next.responseSent(slot, at: instant, on: connection)
    }

    func connectionClosed(_ connection: Connection, reason: CloseReason) {
        if case .authenticationFailed = reason { self.metrics.ended(connection, reason) }
        self.next.connectionClosed(connection, reason: reason)
    }

    func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
        // Most sessions do not expire. For them, this comparison is the only cost.
        guard connection.sessionEnd != .distantFuture, let state = connection.loginState else {
            self.next.receive(frame, slot: slot, on: connection)
            return
        }
        if state.underWay != nil || (Self.isHandshake(frame) && self.logins.beginRenewal(state, on: connection)) {
            self.logins.receive(frame, slot: slot, on: connection)
        } else if connection.sessionEnd <= connection.loop.now {
            self.metrics.expired()
            connection.close(.authenticationFailed("the session expired without re-authentication"))
        } else {
            self.next.receive(frame, slot: slot, on: connection)
        }
    }

    private static func isHandshake(_ frame: ByteSlice) -> Bool {
        frame.withUnsafeBytes { bytes in
            bytes.count >= 2
                && Int16(bigEndian: bytes.loadUnaligned(as: Int16.self)) == APIKey.saslHandshake.rawValue
        }
    }
}
