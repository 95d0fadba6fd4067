import Networking

/// Why a client cannot connect to a listener, and what to do about it.
struct ConnectionTrouble: Equatable, CustomStringConvertible {
    let description: String
    /// Whether further attempts are useless until a configuration changes.
    let isFinal: Bool

    /// A connection was closed before the peer answered any request.
    ///
    /// - Parameter file: see `ClientConfiguration.file`.
    init(_ reason: CloseReason, usesTLS: Bool, file: String? = nil) {
        let useTLS =
            file.map { "set security.protocol in \($0)" }
            ?? "pass --tls or --tls-ca, or set security.protocol in --command-config"
        self.isFinal = !usesTLS && Self.isTLSAlert(reason)
        self.description =
            switch reason {
            case _ where self.isFinal: "the listener requires TLS; \(useTLS)"
            case .connectionRefused: "connection refused; check that a broker runs and listens on this port"
            case .unresolved: "\(reason); check the host name"
            case .connectTimeout: "\(reason); check the address and the firewalls on the way"
            case .badFrame: "it does not answer in Kafka's protocol; check the port"
            case .peerClosed, .failed:
                "\(reason); the listener may "
                    + (usesTLS
                        ? "not use TLS, or deny this address" : "deny this address, or require TLS: \(useTLS)")
            default: "\(reason)"
            }
    }

    /// The listener offers these SASL mechanisms to a client without a login.
    init(requiredLogin mechanisms: [String], file: String? = nil) {
        self.isFinal = true
        self.description =
            "the listener requires a SASL login with \(mechanisms.joined(separator: " or ")); set security.protocol, "
            + "sasl.mechanism and sasl.jaas.config in \(file ?? "--command-config")"
    }

    /// The first bytes of an alert record are its type, 21, and the major version, 3. They are read as a frame's length.
    private static func isTLSAlert(_ reason: CloseReason) -> Bool {
        guard case .badFrame(.tooLarge(let length, _)) = reason else { return false }
        return length >> 16 == 0x1503
    }
}
