import Networking
import System

/// Counts authentications on a listener and logs failures.
final class LoginMetrics: ListenerObserver {
    private let successes: Counter
    private let renewals: Counter
    private let failures: Counter
    private let failedRenewals: Counter
    private let expirations: Counter
    private let tooMany: Counter
    private let tooFast: Counter
    private let log: Logger
    private let clock: NodeClock
    private let lines = LineLimit()

    init(registry: MetricRegistry, listener: String, log: Logger, clock: NodeClock) {
        func logins(_ kind: String, _ result: String) -> Counter {
            registry.counter(
                "apus_logins_total", "Successful and failed client authentications.",
                ["listener": listener, "kind": kind, "result": result])
        }
        self.successes = logins("first", "success")
        self.renewals = logins("renewal", "success")
        self.failures = logins("first", "failure")
        self.failedRenewals = logins("renewal", "failure")
        self.expirations = registry.counter(
            "apus_sessions_expired_total", "Connections closed because the client did not re-authenticate in time.",
            ["listener": listener])
        func rejections(_ reason: String) -> Counter {
            registry.counter(
                "apus_connections_rejected_total", "Rejected connections.",
                ["listener": listener, "reason": reason])
        }
        self.tooMany = rejections("too many")
        self.tooFast = rejections("too fast")
        self.log = log
        self.clock = clock
    }

    func succeeded(isRenewal: Bool) { (isRenewal ? self.renewals : self.successes).increment() }

    func failed(isRenewal: Bool) { (isRenewal ? self.failedRenewals : self.failures).increment() }

    func expired() { self.expirations.increment() }

    /// An authenticated connection was closed, because it did not re-authenticate or failed to.
    func ended(_ connection: Connection, _ reason: CloseReason) {
        let event = connection.loginFailure == nil ? "client session expired" : "client authentication failed"
        self.write(event, connection.peer, connection.listenerName, reason)
    }

    /// The credentials of an HTTP request were refused. Its connection stays open.
    func refused(_ connection: Connection, _ reason: String) {
        self.failures.increment()
        self.write(
            "client authentication failed", connection.peer, connection.listenerName, .authenticationFailed(reason))
    }

    // MARK: Events of the listener

    func connectionRefused(from peer: SocketAddress, listener: String, reason: CloseReason) {
        switch reason {
        case .tooManyConnections, .tooFewDescriptors: self.tooMany.increment()
        case .connectionsTooFast: self.tooFast.increment()
        default: break
        }
        self.write("connection rejected", peer, listener, reason)
    }

    func handshakeFailed(of connection: Connection, reason: CloseReason) {
        switch reason {
        case .addressDenied, .tooFewDescriptors:
            // Counted and logged by `AddressCheck`, or as a refusal.
            return
        case .peerClosed, .shutdown:
            // Health checks of other nodes and load balancers connect and disconnect without data.
            return
        case .tlsFailed:
            self.failures.increment()
        default:
            break
        }
        self.write("client authentication failed", connection.peer, connection.listenerName, reason)
    }

    func acceptFailed(listener: String, error: SystemError) {
        self.log.warn("cannot accept connections", ["listener": LogValue(listener), "error": LogValue("\(error)")])
    }

    private func write(_ event: String, _ peer: SocketAddress, _ listener: String, _ reason: CloseReason) {
        guard let suppressed = self.lines.admit(now: self.clock.monotonic) else { return }
        var fields: LogFields = [
            "listener": LogValue(listener), "peer": LogValue(peer), "reason": LogValue("\(reason)"),
        ]
        fields.add(omitted: suppressed, as: "lines_left_out")
        self.log.log(reason == .tooFewDescriptors ? .warn : .info, event, fields)
    }
}
