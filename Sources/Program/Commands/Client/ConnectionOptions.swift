import Configuration

/// The options that say where a cluster is and how to log in. A context is a saved value of this type.
struct ConnectionOptions: Codable, Equatable, Sendable {
    var bootstrapServers: String?
    var clientID: String?
    /// The path of a file with client configs.
    var commandConfig: String?
    /// Client configs as `NAME=VALUE`, which replace those of the file.
    var commandProperties: [String] = []
    var usesTLS = false
    /// The path of the trusted certificates.
    var authority: String?
    /// The path of the client's certificate and key.
    var identity: String?

    static let declarations: [OptionDeclaration] = [
        OptionDeclaration(
            "--bootstrap-server", short: "-b", value: "HOST:PORT,...",
            "The bootstrap servers; default: APUS_BOOTSTRAP_SERVER, those of the context, or localhost:9092."),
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

    /// Whether the options turn TLS on, whatever the client configs say.
    var asksForTLS: Bool { self.usesTLS || self.authority != nil || self.identity != nil }
}

extension ConnectionOptions {
    /// - Parameter role: "producer" or "consumer" for a command that has the options of Kafka's console tool.
    init(_ parsed: ParsedCommand, role: String? = nil) {
        self.bootstrapServers = parsed.value("--bootstrap-server")
        self.clientID = parsed.value("--client-id")
        self.commandConfig = role.flatMap { parsed.value("--\($0).config") } ?? parsed.value("--command-config")
        self.commandProperties =
            parsed.values("--command-property") + (role.map { parsed.values("--\($0)-property") } ?? [])
        self.usesTLS = parsed.has("--tls")
        self.authority = parsed.value("--tls-ca")
        self.identity = parsed.value("--tls-identity")
    }
}
