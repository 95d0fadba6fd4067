import API
import Administration
import Configuration
import Core
import Inspection
import Operations

// The subcommands that only read.
extension ConnectorsCommand {
    static var views: [Command] { [self.clusters, self.plugins, self.list, self.describe] }

    private static var clusters: Command {
        Command(CommandDeclaration("clusters", "List the Connect clusters.", options: RouteCall.options)) {
            parsed, terminal in
            let list = try ClientSession.administer(parsed) { try await Self.clusterList($0) }
            APIView(list).print(or: Self.table(list.rows, ["name", "group", "urls"]), parsed, terminal)
            return 0
        }
    }

    private static var plugins: Command {
        let declaration = CommandDeclaration(
            "plugins", "List the connector classes of the workers, or the configs of one.", options: self.options,
            operands: [OperandDeclaration("CLASS", required: false, "The class whose configs are shown.")])
        return Command(declaration) { parsed, terminal in
            let suffix: String = parsed.operands.first.map { "/\($0.percentEncoded)/config" } ?? ""
            let list = try ClientSession.administer(parsed) { admin -> JSONValue in
                let cluster = try await Self.cluster(parsed, admin)
                return try await RouteCall(admin: admin, root: "/connect/\(cluster)").json(
                    "GET", "/connector-plugins" + suffix)
            }
            let columns: [String] =
                suffix.isEmpty
                ? ["class", "type", "version"] : ["name", "type", "required", "default_value", "documentation"]
            APIView(list).print(or: Self.table(list.array ?? [], columns), parsed, terminal)
            return 0
        }
    }

    private static var list: Command {
        let declaration = CommandDeclaration(
            "list", "List the connectors with state, running tasks, lag and the cause of a failure.",
            options: self.options)
        return Command(declaration) { parsed, terminal in
            let overview = try ClientSession.administer(parsed) { try await Self.overview(parsed, $0) }
            let rows: [JSONValue] = overview["connectors"]?.array ?? []
            let table = Self.table(rows, ["name", "type", "state", "tasks", "lag", "cause"])
            APIView(overview).print(or: rows.isEmpty ? "There are no connectors.\n" : table, parsed, terminal)
            return 0
        }
    }

    private static var describe: Command {
        let trace = OptionDeclaration.flag("--trace", "Also show the stack traces of failures.")
        let declaration = CommandDeclaration(
            "describe", "Show a connector with its tasks, its failures and its config.",
            discussion: "The config and the text of a failure need DescribeConfigs. Secrets are never shown.",
            options: [trace] + self.options, operands: self.operands)
        return Command(declaration) { parsed, terminal in
            let connector = try ClientSession.administer(parsed) { try await Self.details(parsed, $0) }
            APIView(connector).print(or: Self.text(of: connector), parsed, terminal)
            return 0
        }
    }

    /// - Throws: also if no worker answers, so that a script does not take that for an empty list.
    private static func overview(_ parsed: ParsedCommand, _ admin: Admin) async throws -> JSONValue {
        let cluster = try await self.cluster(parsed, admin)
        let overview = try await RouteCall(admin: admin).json("GET", "/connect/\(cluster)")
        if let error = overview["error"]?.string {
            throw CommandFailure("the connectors of \(cluster) are unknown: \(error)")
        }
        return overview
    }

    /// The connector's entry in the overview, with the responses of its routes `config` and `status`.
    private static func details(_ parsed: ParsedCommand, _ admin: Admin) async throws -> JSONValue {
        let overview = try await self.overview(parsed, admin)
        let call = ConnectorCall(admin, cluster: overview.shown("name"), name: parsed.operands[0])
        let rows: [JSONValue] = overview["connectors"]?.array ?? []
        guard case .object(var members)? = rows.first(where: { $0["name"]?.string == call.name }) else {
            throw CommandFailure(
                "\(call.cluster) has no connector '\(call.name.excerpt)', or no worker has started it yet")
        }
        if overview["may_see_configs"] == JSONValue.boolean(true) {
            members.append(JSONValue.Member(name: "config", value: try await call.send("GET", "/config")))
        }
        if parsed.has("--trace") {
            members.append(JSONValue.Member(name: "status", value: try await call.send("GET", "/status")))
        }
        return .object(members)
    }

    private static func text(of connector: JSONValue) -> String {
        var text = ""
        for key in ["name", "class", "type", "state", "cause", "group", "lag", "restarts", "scaling"] {
            let value = self.cell(key, of: connector)
            if !value.isEmpty { text += "\(key): \(value)\n" }
        }
        text += "\n" + self.table(connector["tasks"]?.array ?? [], ["id", "state", "worker", "cause"])
        let config = ConnectorConfig(members: connector["config"])
        if !config.isEmpty { text += "\n" }
        for key in config.keys.sorted() {
            let value: String = config[key]?.string ?? "(hidden)"
            text += "\(key.printable)=\(value.printable)\n"
        }
        var parts: [JSONValue] = connector["status"]?["tasks"]?.array ?? []
        if let own = connector["status"]?["connector"] { parts.insert(own, at: 0) }
        for part in parts {
            guard let trace = part["trace"]?.string else { continue }
            text += part["id"] == nil ? "\nThe connector:\n" : "\nTask \(part.shown("id")):\n"
            for line in trace.split(separator: "\n") { text += "    \(line.trimmed.printable)\n" }
        }
        return text
    }

    private static func table(_ rows: [JSONValue], _ keys: [String]) -> String {
        var table = TextTable(keys.map { TextTable.Column($0.uppercased()) })
        for row in rows { table.add(keys.map { Self.cell($0, of: row) }) }
        return table.text
    }

    private static func cell(_ key: String, of row: JSONValue) -> String {
        if key == "tasks", let tasks = row[key]?.array {
            let running = tasks.count { $0.shown("state") == "running" }
            return "\(running)/\(tasks.count)"
        }
        if key == "lag", row["lag_seconds"]?.number != nil {
            return "\(row.shown(key)) (\(row.duration("lag_seconds")))"
        }
        if key == "urls", let urls = row[key]?.strings { return urls.joined(separator: ",") }
        return row.shown(key)
    }
}
