import Administration
import Client
import Configuration
import Core
import Networking

/// The cluster that a command uses: from its options, from the environment, or from a saved context.
///
/// A command that names its own servers takes nothing from a context, unless it has `--context`. The login for one
/// cluster is therefore never sent to another one by accident.
struct ClusterConnection {
    private(set) var options: ConnectionOptions
    private(set) var properties: ClientProperties
    /// The variable or the context that was applied, for errors.
    private var source: String?
    /// What `apus login` has saved in the context, unless the command has a login of its own.
    private var signOn: (context: String, login: StoredLogin)?

    static let contextOption = OptionDeclaration(
        "--context", value: "NAME",
        "Use the options that 'apus context set' has saved; default: APUS_CONTEXT, or the current context.")
    private static let serverVariable = "APUS_BOOTSTRAP_SERVER"
    static let contextVariable = "APUS_CONTEXT"

    /// Those of the two variables that are set.
    static var variables: [String: String] {
        ProcessArguments.environment.filter { [self.serverVariable, self.contextVariable].contains($0) && !$1.isEmpty }
    }

    /// Reads the client configs. Their file may be a pipe, so a command does it once.
    ///
    /// - Parameters:
    ///   - role: "producer" or "consumer" for a command that has the options of Kafka's console tool.
    ///   - bootstrapServers: those of a local cluster, which replace the option.
    init(_ parsed: ParsedCommand, role: String? = nil, bootstrapServers: String? = nil) throws {
        self.options = ConnectionOptions(parsed, role: role)
        if let bootstrapServers { self.options.bootstrapServers = bootstrapServers }
        self.properties = try ClientProperties(self.options)
        if let name = parsed.value("--context") {
            try self.apply(name)
        } else if self.servers == nil {
            switch (Self.variables[Self.serverVariable], Self.variables[Self.contextVariable]) {
            case (_?, _?):
                throw CommandFailure("both \(Self.serverVariable) and \(Self.contextVariable) are set; unset one")
            case (let servers?, nil):
                self.options.bootstrapServers = servers
                self.source = Self.serverVariable
            case (nil, let name):
                if let name = try name ?? ContextStore().current() {
                    try self.apply(name)
                    // The user may have meant the file to name the servers.
                    if let file = self.options.commandConfig {
                        Terminal.standard.complain("using context '\(name)', because \(file) has no bootstrap.servers")
                    }
                }
            }
        }
    }

    func bootstrapServers() throws -> [BootstrapServer] {
        do {
            return try BootstrapServer.list(argument: self.servers ?? "localhost:9092")
        } catch {
            guard let source = self.source else { throw error }
            throw CommandFailure("\(source): \(error)")
        }
    }

    /// The SASL login, or nil without SASL. It may wait for the renewal of a token.
    func login() throws -> ClientLogin? {
        guard let signOn = self.signOn else { return try self.properties.login() }
        return try signOn.login.credentials(inContext: signOn.context)
    }

    private var servers: String? { self.options.bootstrapServers ?? self.properties["bootstrap.servers"] }

    /// The command's own options and configs replace those of the context. A key store or a trust store of its own
    /// replaces all configs of the context's, because their types and passwords may differ.
    private mutating func apply(_ name: String) throws {
        let stored = try ContextStore().context(name)
        if let login = stored.login, !self.properties.hasAny(of: ["sasl."]) { self.signOn = (name, login) }
        let context = stored.options
        let source = "context '\(name)'"
        let saved: ClientProperties
        do {
            saved = try ClientProperties(context)
        } catch {
            throw CommandFailure("\(source): \(error)")
        }
        self.options.bootstrapServers = self.servers ?? context.bootstrapServers
        self.options.clientID = self.options.clientID ?? self.properties["client.id"] ?? context.clientID
        self.options.usesTLS = self.options.usesTLS || context.asksForTLS
        // The context's file may be that of an application, whose offsets must not move.
        var replaced = ["group.id"]
        if self.properties.hasAny(of: ["ssl.keystore.location", "ssl.keystore.certificate.chain"]) {
            replaced += ["ssl.keystore.", "ssl.key."]
        } else {
            self.options.identity = self.options.identity ?? context.identity
        }
        if self.properties.hasAny(of: ["ssl.truststore.location", "ssl.truststore.certificates"]) {
            replaced.append("ssl.truststore.")
        } else {
            self.options.authority = self.options.authority ?? context.authority
        }
        self.properties = self.properties.completed(by: saved, except: replaced)
        self.source = source
        if try saved.security().usesTLS, try !self.properties.security().usesTLS {
            throw CommandFailure(
                "\(source) uses TLS, but this command's security.protocol does not; correct it"
            )
        }
    }
}

extension BootstrapServer {
    /// Parses servers that a user has typed. An error quotes nothing of a text with a colon, which may be `user:password`.
    static func list(argument text: String) throws(ClientError) -> [BootstrapServer] {
        do {
            return try Self.list(text)
        } catch {
            guard text.unicodeScalars.contains(":") else { throw error }
            throw ClientError(.invalidArgument, "a bootstrap server is not in the format host:port")
        }
    }
}

extension ClientProperties {
    init(_ options: ConnectionOptions) throws {
        try self.init(file: options.commandConfig, assignments: options.commandProperties)
    }
}
