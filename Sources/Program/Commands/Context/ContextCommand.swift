import Administration
import Client
import Configuration
import Core
import Glibc

/// `apus context`: saves connection options under a name.
enum ContextCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "context", "Save the address and the login of a cluster, so that commands need no -b.",
                discussion: """
                    A command uses the first of these that it finds: its own --context; its own servers, from -b or a \
                    client file; the variable APUS_BOOTSTRAP_SERVER or APUS_CONTEXT; the current context; \
                    localhost:9092. The contexts are in ~/.config/apus/contexts, or below XDG_CONFIG_HOME.
                    """,
                examples: [
                    "apus context set local -b localhost:19092", "apus context use local",
                    "apus context set production --command-config admin.properties",
                    "apus topics list --context production",
                ]),
            subcommands: [
                Command(
                    CommandDeclaration(
                        "set", "Save these options as a context, in place of all that it had.",
                        discussion: "It saves the paths of files, so later changes of the files apply.",
                        options: ConnectionOptions.declarations + [ClientSession.jsonOption], operands: [self.name]),
                    run: self.set),
                Command(
                    CommandDeclaration(
                        "use", "Make a context the current one.", options: [ClientSession.jsonOption],
                        operands: [self.name])
                ) { try self.use($0.operands[0], $0, $1) },
                Command(
                    CommandDeclaration("unset", "Use no context. All are kept.", options: [ClientSession.jsonOption])
                ) { try self.use(nil, $0, $1) },
                Command(
                    CommandDeclaration(
                        "list", "List the contexts, and mark the current one.", options: [ClientSession.jsonOption]),
                    run: self.list),
                Command(
                    CommandDeclaration(
                        "delete", "Delete a context.", options: [ClientSession.jsonOption], operands: [self.name]),
                    run: self.delete),
            ])
    }

    private static let name = OperandDeclaration("NAME", "The name of the context.")

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands[0]
        var options = ConnectionOptions(parsed)
        options.commandConfig = try options.commandConfig.map(self.lastingPath)
        options.authority = try options.authority.map(self.lastingPath)
        options.identity = try options.identity.map(self.lastingPath)
        let properties = try ClientProperties(options)
        guard let servers = options.bootstrapServers ?? properties["bootstrap.servers"] else {
            throw parsed.misuse("a context needs --bootstrap-server, or client configs with bootstrap.servers")
        }
        _ = try BootstrapServer.list(argument: servers)
        let store = ContextStore()
        try store.save(options, as: name)
        let advice = try store.current() == name ? "" : "; 'apus context use \(name)' makes it the current one"
        AdminOutput.show(.object(["name": .string(name)]), or: ["saved context \(name)\(advice)"], parsed, terminal)
        return 0
    }

    /// The absolute path of a file that a later command can read too.
    static func lastingPath(_ path: String) throws(CommandFailure) -> String {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, !path.hasPrefix("/dev/fd/"),
            path != "/dev/stdin"
        else { throw CommandFailure("\(path) is not a file; a context saves its path, and reads it for each command") }
        return ClusterCommand.absolute(path)
    }

    private static func use(_ name: String?, _ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        try ContextStore().setCurrent(name)
        let line = name.map { "the current context is \($0)" } ?? "there is no current context"
        AdminOutput.show(.object(["current": AdminOutput.json(text: name)]), or: [line], parsed, terminal)
        self.warnOfVariables(terminal)
        return 0
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let store = ContextStore()
        let current = try store.current()
        var table = TextTable([.init("Current"), .init("Name"), .init("Bootstrap servers"), .init("Client file")])
        var rows: [JSONValue] = []
        var status: Int32 = 0
        for name in try store.names() {
            do {
                let options = try store.context(name).options
                table.add([
                    name == current ? "*" : "", name, options.bootstrapServers ?? "", options.commandConfig ?? "",
                ])
                rows.append(
                    .object([
                        "name": .string(name), "current": .boolean(name == current),
                        "bootstrapServers": AdminOutput.json(text: options.bootstrapServers),
                        "commandConfig": AdminOutput.json(text: options.commandConfig),
                    ]))
            } catch {
                terminal.complain("\(error)")
                status = AdminOutput.partialStatus
            }
        }
        terminal.write(parsed.has("--json") ? JSONValue.array(rows).indentedText + "\n" : table.text)
        self.warnOfVariables(terminal)
        return status
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands[0]
        try ContextStore().delete(name)
        AdminOutput.show(.object(["deleted": .string(name)]), or: ["deleted context \(name)"], parsed, terminal)
        return 0
    }

    static func warnOfVariables(_ terminal: Terminal) {
        for (variable, value) in ClusterConnection.variables.sorted(by: <) {
            terminal.complain("warning: \(variable)=\(value) takes precedence over the current context")
        }
    }
}
