package import Core
package import Networking

/// The connection settings of a client.
package struct ClientConfiguration: Sendable {
    /// `bootstrap.servers`.
    package var bootstrapServers: [BootstrapServer]
    /// Whether requests for any broker go to a bootstrap server also when other brokers are known.
    package var prefersBootstrapServers = false
    /// The user on whose behalf a broker sends the requests, each in an envelope; nil if they are the client's own.
    package var sender: EnvelopeSender?
    /// `client.id`.
    package var clientID = "apus-client"
    /// Nil for connections without TLS.
    package var tls: TLSContextSource?
    /// The SASL login; nil without authentication.
    package var login: ClientLogin?
    /// A connection is closed if a request gets no response within this time: `request.timeout.ms`.
    package var requestTimeout = Interval.seconds(30)
    /// Replaces it for requests that go on to the controller, so that a slow change is not sent again.
    package var forwardedTimeout: Interval?
    /// The interval of metadata requests while leaders are missing.
    package var refreshBackoff = Interval.milliseconds(20)
    /// The maximum age of metadata: `metadata.max.age.ms`.
    package var metadataMaxAge = Interval.seconds(300)
    /// The delays before reconnecting.
    package var reconnectBackoff = ReconnectBackoff(initial: .milliseconds(20), maximum: .milliseconds(250))
    /// Receives the cause and the remedy when connections keep failing, for a person who waits. Called on the loop. With
    /// it, requests also fail at once if the listener requires TLS or a login that the client lacks.
    package var notice: (@Sendable (String) -> Void)?
    /// The file that remedies name; nil for the options of a command.
    package var file: String?

    package init(bootstrapServers: [BootstrapServer]) {
        self.bootstrapServers = bootstrapServers
    }
}

/// A host and a port.
package struct BootstrapServer: Hashable, Sendable, CustomStringConvertible {
    package var host: String
    package var port: UInt16

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    package var description: String { "\(self.host):\(self.port)" }

    /// Parses `host:port,host:port`. IPv6 addresses have brackets. As in Kafka, a listener name before an entry
    /// (`PLAINTEXT://`) is ignored.
    ///
    /// - Throws: `invalidArgument` if there is no entry or an invalid one.
    package static func list(_ text: String) throws(ClientError) -> [BootstrapServer] {
        var servers: [BootstrapServer] = []
        var lack = ClientError(.invalidArgument, "no bootstrap server was specified")
        for entry in text.split(separator: ",") {
            var trimmed = entry.drop(while: \.isWhitespace)
            while trimmed.last?.isWhitespace == true { trimmed.removeLast() }
            if trimmed.isEmpty { continue }
            if let scheme = trimmed.firstRange(of: "://") { trimmed = trimmed[scheme.upperBound...] }
            // Such an entry is not an address. It is not quoted, because it may contain a login, a token or another config.
            if trimmed.contains(where: { $0.isWhitespace || "@=/".contains($0) }) {
                let error = ClientError(.invalidArgument, "a bootstrap server is not in the format host:port")
                guard UInt16(trimmed.split(separator: ":").last ?? "") != nil else { throw error }
                // Like any host that cannot be resolved, it leaves the other servers usable.
                lack = error
                continue
            }
            guard let colon = trimmed.lastIndex(of: ":"), let port = UInt16(trimmed[trimmed.index(after: colon)...]),
                port > 0
            else { throw ClientError(.invalidArgument, "'\(entry)' is not in the format host:port") }
            var host = trimmed[..<colon]
            if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
            guard !host.isEmpty else { throw ClientError(.invalidArgument, "'\(entry)' has no host") }
            servers.append(BootstrapServer(host: String(host), port: port))
        }
        guard !servers.isEmpty else { throw lack }
        return servers
    }
}
