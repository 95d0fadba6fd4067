import ClientFiles
import CommandLineArguments
import KafkaClient

/// The cluster that a command uses: from its options, from the environment, or from a saved context.
///
/// A command that names its own servers takes nothing from a context, unless it has `--context`. The login for one
/// cluster is therefore never sent to another one by accident.
struct ClusterConnection {
    private(set) var options: ConnectionOptions
    private(set) var properties: ClientProperties
    /// The variable or the context that was applied, for errors.
    private var source: String?

    static let contextOption = OptionDeclaration(
        "--context", value: "NAME",
        "Use the options that 'apus context set' has saved; default: APUS_CONTEXT, or the current context.")
    static let serverVariable = "APUS_BOOTSTRAP_SERVER"
    static let contextVariable = "APUS_CONTEXT"

    /// Reads the client configs. Their file may be a pipe, so a command does it once.
    ///
    /// - Parameters:
    ///   - role: "producer" or "consumer" for a command that has the options of Kafka's console tool.
    ///   - bootstrapServers: those of a local cluster, which replace the option.
    init(_ parsed: ParsedCommand, role: String? = nil, bootstrapServers: String? = nil) throws {
        self.options = ConnectionOptions(parsed, role: role)
        if let bootstrapServers { self.options.bootstrapServers = bootstrapServers }
        self.properties = try ClientProperties(self.options)
        let environment = ProcessArguments.environment.filter { !$0.value.isEmpty }
        let store = ContextStore(environment: environment)
        if let name = parsed.value("--context") {
            try self.apply(name, of: store)
        } else if self.servers == nil {
            switch (environment[Self.serverVariable], environment[Self.contextVariable]) {
            case (_?, _?):
                throw CommandFailure("both \(Self.serverVariable) and \(Self.contextVariable) are set; unset one")
            case (let servers?, nil):
                self.options.bootstrapServers = servers
                self.source = Self.serverVariable
            case (nil, let name):
                if let name = try name ?? store.current() { try self.apply(name, of: store) }
            }
        }
    }

    func bootstrapServers() throws -> [BootstrapServer] {
        do {
            return try BootstrapServer.list(self.servers ?? "localhost:9092")
        } catch {
            guard let source = self.source else { throw error }
            throw CommandFailure("\(source): \(error)")
        }
    }

    private var servers: String? { self.options.bootstrapServers ?? self.properties["bootstrap.servers"] }

    private mutating func apply(_ name: String, of store: ContextStore) throws {
        let context = try store.options(of: name)
        let hasOwnFile = self.options.commandConfig != nil
        self.options.bootstrapServers = self.servers
        self.options = self.options.completed(by: context)
        self.source = "context '\(name)'"
        do {
            if !hasOwnFile { self.properties = try ClientProperties(self.options) }
            // The command's file has only a login, and the context has its servers in a file.
            if self.servers == nil {
                self.options.bootstrapServers = try ClientProperties(context)["bootstrap.servers"]
            }
        } catch {
            throw CommandFailure("context '\(name)': \(error)")
        }
    }
}

extension ClientProperties {
    init(_ options: ConnectionOptions) throws {
        try self.init(file: options.commandConfig, assignments: options.commandProperties)
    }
}
