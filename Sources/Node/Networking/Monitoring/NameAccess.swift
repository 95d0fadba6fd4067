package import Configuration
import Core
import System

/// Decides who sees the names of topics, groups, clients and users in metrics and health reports.
package struct NameAccess: Sendable {
    private var isOpen = true
    /// Empty if there is none.
    private var token: [UInt8] = []

    enum Verdict {
        case shown, hidden, wrongToken
    }

    /// The labels whose values no client chooses. A new label is hidden until it is listed.
    private static let plainLabels: Set<String> = [
        "action", "api", "broker", "cache", "cause", "check", "direction", "directory", "error", "from", "kind",
        "listener", "loop", "operation", "outcome", "phase", "protocol", "reader", "reason", "result", "severity",
        "state", "to", "voter",
    ]
    /// Not all of 127.0.0.0/8, because the sidecar of a service mesh forwards requests from 127.0.0.6.
    private static let localHosts = ["127.0.0.1", "::1", "::ffff:127.0.0.1"]

    /// Shows names to everyone.
    package init() {}

    /// With `apus.http.token`, ACLs or a listener with SASL, only this machine and holders of the token see names.
    package init(_ configuration: BrokerConfiguration) {
        let token = configuration.settings.string("apus.http.token")?.trimmed ?? ""
        let hasLogins = configuration.listeners.listeners.contains { $0.securityProtocol.usesSASL }
        self.isOpen = token.isEmpty && configuration.authorizer == nil && !hasLogins
        self.token = Array(token.utf8)
    }

    /// - Parameter authorization: the request's header of that name.
    func verdict(for peer: SocketAddress, authorization: String?) -> Verdict {
        if self.isOpen || Self.localHosts.contains(peer.host) { return .shown }
        // A proxy may pass on the login that it has checked itself.
        guard let words = authorization?.split(separator: " ", maxSplits: 1), words.count == 2,
            HTTPHeaders.matches(words[0], "Bearer")
        else { return .hidden }
        guard words[1].utf8.count == self.token.count else { return .wrongToken }
        // All bytes are compared, so that the time does not reveal the first wrong one.
        let difference: UInt8 = zip(words[1].utf8, self.token).reduce(0) { $0 | ($1.0 ^ $1.1) }
        return difference == 0 ? .shown : .wrongToken
    }

    /// Whether the labels of a series contain no names.
    static func isPlain(_ labels: MetricLabels) -> Bool {
        labels.pairs.allSatisfy { Self.plainLabels.contains($0.name) }
    }
}
