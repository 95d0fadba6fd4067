import ApusCore
import ClientFiles
import CommandLineArguments
import Configuration
import EventLoop
import KafkaClient
import KafkaRecords
import Networking

/// The connection options of all commands that use a cluster.
struct ClientSession: Sendable {
    let runtime: ClientRuntime
    let configuration: ClientConfiguration

    static let options: [OptionDeclaration] = [
        OptionDeclaration(
            "--bootstrap-server", short: "-b", value: "HOST:PORT,...",
            "The bootstrap servers; default: localhost:9092."),
        OptionDeclaration("--client-id", value: "NAME", "The client id, for logs and quotas of the brokers."),
        OptionDeclaration(
            "--command-config", value: "FILE", completion: .files,
            "A file with Kafka's client configs bootstrap.servers, client.id, security.protocol, ssl.* and sasl.*. "
                + "Options take precedence."),
        OptionDeclaration(
            "--command-property", value: "NAME=VALUE", repeated: true, "A client config that replaces the file's."),
        .flag("--tls", "Use TLS, and trust the certificate authorities of the system."),
        OptionDeclaration(
            "--tls-ca", value: "FILE", completion: .files, "Use TLS, and trust the certificates in this PEM file."),
        OptionDeclaration(
            "--tls-identity", value: "FILE", completion: .files,
            "Use TLS with the client certificate and key in this PEM file."),
    ]

    /// The options of Kafka's console tools for the configs of a `role`: "producer" or "consumer".
    static func options(of role: String, configs: String) -> [OptionDeclaration] {
        [
            OptionDeclaration(
                "--\(role).config", value: "FILE", completion: .files,
                "The same as --command-config. These configs apply too: \(configs)."
            ),
            OptionDeclaration(
                "--\(role)-property", value: "NAME=VALUE", repeated: true, "A config that replaces that file's."),
        ]
    }

    /// Reads the client configs. The file may be a pipe, so a command does it once.
    static func properties(_ parsed: ParsedCommand, role: String? = nil) throws -> ClientProperties {
        let file = role.flatMap { parsed.value("--\($0).config") }
        let assignments = role.map { parsed.values("--\($0)-property") } ?? []
        return try ClientProperties(
            file: file ?? parsed.value("--command-config"),
            assignments: parsed.values("--command-property") + assignments)
    }

    /// Parses the options and starts the client's thread.
    init(_ parsed: ParsedCommand, _ properties: ClientProperties? = nil, bootstrapServers: String? = nil) throws {
        let properties = try properties ?? Self.properties(parsed)
        let text = bootstrapServers ?? parsed.value("--bootstrap-server") ?? properties["bootstrap.servers"]
        var configuration = ClientConfiguration(bootstrapServers: try BootstrapServer.list(text ?? "localhost:9092"))
        configuration.clientID = parsed.value("--client-id") ?? properties["client.id"] ?? "apus"
        if let timeout = try parsed.interval("--timeout") {
            // A broker that knows the timeout of a request has a second to report it.
            configuration.requestTimeout = min(configuration.requestTimeout, min(timeout, .seconds(3600)) + .seconds(1))
        }
        // The demos kill the nodes of their own clusters.
        if bootstrapServers == nil { configuration.notice = { Terminal.standard.complain($0) } }
        let authority = parsed.value("--tls-ca")
        let identity = parsed.value("--tls-identity")
        let told = try properties.tls()
        configuration.login = try properties.login()
        if told != nil || parsed.has("--tls") || authority != nil || identity != nil {
            var tls = told ?? TLSConfiguration()
            if let authority { tls.trust = .pemFile(path: authority) }
            if let identity { tls.identity = .pemFile(path: identity, password: nil) }
            configuration.tls = try TLSContextSource(tls, side: .client)
        }
        self.configuration = configuration
        self.runtime = try ClientRuntime()
    }

    /// Creates a client with its own connections. Each producer, consumer and administrator needs one.
    func makeCluster() -> ClusterClient { ClusterClient(self.configuration, runtime: self.runtime) }

    func close() { self.runtime.stop() }

    /// Runs `body` with an `Admin`, and ends the session.
    static func administer<Value: Sendable>(
        _ parsed: ParsedCommand, _ body: @escaping @Sendable (Admin) async throws -> Value
    ) throws -> Value {
        let session = try ClientSession(parsed)
        defer { session.close() }
        return try session.administer(parsed, body)
    }

    /// Runs `body` with an `Admin`. The session stays open.
    func administer<Value: Sendable>(
        _ parsed: ParsedCommand, _ body: @escaping @Sendable (Admin) async throws -> Value
    ) throws -> Value {
        let cluster = self.makeCluster()
        defer { cluster.close() }
        var admin = Admin(cluster)
        admin.timeout = try parsed.interval("--timeout") ?? .seconds(30)
        return try OneShot.run { [admin] in try await body(admin) }
    }

    static let timeoutOption = OptionDeclaration(
        "--timeout", value: "SECONDS", "The timeout; default: 30.")

    static let jsonOption = OptionDeclaration.flag("--json", "Print JSON.")

    /// The value of `--compression`.
    static func compression(_ parsed: ParsedCommand) -> CompressionSetting {
        CompressionSetting(parsed.value("--compression").flatMap { CompressionCodec(name: $0) } ?? .none)
    }

    static let compressionOption = OptionDeclaration(
        "--compression", value: "CODEC", completion: .choices(CompressionCodec.allCases.map(\.name)),
        "The compression of batches; default: none.")
}

extension ClientProperties {
    /// - Parameter assignments: `key=value` pairs that replace those of the file.
    init(file: String?, assignments: [String] = []) throws {
        self.init(try Properties(file: file, overrides: assignments), file: file ?? "client configs")
    }
}
