import Core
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
            case .tlsFailed(let text): "\(reason); \(Self.remedy(forTLS: text, file: file))"
            case .authenticationFailed(let text): "\(reason); \(Self.remedy(forLogin: text, file: file))"
            case .badFrame: "it does not answer in Kafka's protocol; check the port"
            case .peerClosed, .failed:
                "\(reason); the listener may "
                    + (usesTLS
                        ? "deny this address, or not use TLS: \(Self.withoutTLS(file: file))"
                        : "deny this address, or require TLS: \(useTLS)")
            default: "\(reason)"
            }
    }

    /// The listener offers these SASL mechanisms to a client without a login.
    init(requiredLogin mechanisms: [String], file: String? = nil) {
        self.isFinal = true
        let signOn: String = file == nil ? ", or run 'apus login' if the cluster has single sign-on" : ""
        self.description =
            "the listener requires a SASL login with \(mechanisms.joined(separator: " or ")); set security.protocol, "
            + "sasl.mechanism and sasl.jaas.config in \(file ?? "--command-config")\(signOn)"
    }

    /// - Parameter text: the reason that OpenSSL gives.
    private static func remedy(forTLS text: String, file: String?) -> String {
        let place = file ?? "--command-config"
        func advice(_ option: String, _ config: String) -> String {
            file == nil ? "pass \(option), or set \(config) in \(place)" : "set \(config) in \(place)"
        }
        if text.contains("hostname mismatch") || text.contains("address mismatch") {
            return "connect with a name that is in the broker's certificate, or turn the check off with an empty "
                + "ssl.endpoint.identification.algorithm in \(place)"
        }
        if text.contains("certificate has expired") || text.contains("not yet valid") {
            return "renew the certificate in the broker's ssl.keystore.location, or correct the clock"
        }
        if text.contains("certificate verify failed") {
            return "to trust the broker's certificate authority, \(advice("--tls-ca", "ssl.truststore.location"))"
        }
        if text.contains("certificate") || text.contains("unknown ca") {
            return "the listener requires a client certificate that it trusts; "
                + advice("--tls-identity", "ssl.keystore.location")
        }
        if text.contains("alert") { return "compare ssl.enabled.protocols and ssl.cipher.suites with the listener's" }
        return "the listener may not use TLS; \(Self.withoutTLS(file: file))"
    }

    private static func withoutTLS(file: String?) -> String {
        "check the port, or set security.protocol to PLAINTEXT or SASL_PLAINTEXT in "
            + (file ?? "--command-config and pass no --tls option")
    }

    private static func remedy(forLogin text: String, file: String?) -> String {
        let place = file ?? "--command-config"
        if text.contains(ErrorCode.unsupportedSASLMechanism.description) {
            return "set sasl.mechanism to one of these in \(place)"
        }
        if text.contains(ErrorCode.illegalSASLState.description) {
            return "the listener has no SASL; set security.protocol to PLAINTEXT or SSL in \(place)"
        }
        return "check the credentials in sasl.jaas.config, and that they are for this sasl.mechanism, in \(place)"
    }

    /// The first bytes of an alert record are its type, 21, and the major version, 3. They are read as a frame's length.
    private static func isTLSAlert(_ reason: CloseReason) -> Bool {
        guard case .badFrame(.tooLarge(let length, _)) = reason else { return false }
        return length >> 16 == 0x1503
    }
}
