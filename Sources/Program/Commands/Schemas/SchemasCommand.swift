import API
import Administration
import Configuration
import Core
import Schemas

/// `apus schemas`: the subjects and versions of the schema registry.
enum SchemasCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "schemas", "List, show, check, register, delete, import and export schemas.",
                examples: ["apus schemas register orders-value --file order.avsc", "apus schemas import --execute"]),
            subcommands: [
                Command(self.listDeclaration) { try self.list($0, $1) },
                Command(self.showDeclaration) { try self.show($0, $1) },
                Command(self.checkDeclaration) { try self.check($0, $1) },
                Command(self.registerDeclaration) { try self.register($0, $1) },
                Command(self.deleteDeclaration) { try self.delete($0, $1) },
                Command(SchemaTransfer.importDeclaration) { try SchemaTransfer.runImport($0, $1) },
                Command(SchemaTransfer.exportDeclaration) { try SchemaTransfer.runExport($0, $1) },
            ])
    }

    private static let subject = [OperandDeclaration("SUBJECT", "The subject, such as orders-value.")]

    private static let listDeclaration = CommandDeclaration(
        "list", "List the subjects with their latest versions.",
        options: [.flag("--deleted", "Also those that are deleted softly.")] + RouteCall.options)

    private static let showDeclaration = CommandDeclaration(
        "show", "Print the text of a schema.",
        options: [
            OptionDeclaration("--version", value: "NUMBER", "This version of the subject; default: the latest."),
            OptionDeclaration("--id", value: "ID", "The schema with this id, in place of a subject."),
        ] + RouteCall.options,
        exclusive: [["--version", "--id"]],
        operands: [OperandDeclaration("SUBJECT", required: false, "The subject, such as orders-value.")])

    private static let schemaOptions: [OptionDeclaration] = [
        OptionDeclaration(
            "--file", value: "FILE", required: true, completion: .files, "The schema; - is standard input."),
        OptionDeclaration(
            "--type", value: "TYPE", completion: .choices(["avro", "protobuf", "json"]),
            "The format; default: protobuf for a file .proto, json for .json, and else avro."),
        OptionDeclaration(
            "--reference", value: "NAME=SUBJECT[:VERSION]", repeated: true, "What an import or a type name means."),
        .flag("--normalize", "Normalize the schema first."),
    ]

    private static let checkDeclaration = CommandDeclaration(
        "check", "Check whether a subject would take a schema. Exits with 1 if it would not.",
        options: Self.schemaOptions + RouteCall.options, operands: Self.subject)

    private static let registerDeclaration = CommandDeclaration(
        "register", "Register a schema as the next version of a subject, unless the subject has it.",
        options: Self.schemaOptions + RouteCall.options, operands: Self.subject)

    private static let deleteDeclaration = CommandDeclaration(
        "delete", "Delete a subject or one version softly. Its records can still be decoded.",
        options: [
            OptionDeclaration("--version", value: "NUMBER", "Only this version."),
            .flag("--permanent", "Remove what is deleted softly. Its records can no longer be decoded."),
        ] + RouteCall.options, operands: Self.subject)

    private static func path(_ parsed: ParsedCommand) -> String { "/subjects/\(parsed.operands[0].percentEncoded)" }

    /// Prints the JSON with `--json`, and otherwise the lines.
    static func finish(_ json: ExactJSON, _ lines: [String], _ parsed: ParsedCommand, _ terminal: Terminal) {
        terminal.lines(parsed.has("--json") ? [json.compact] : lines)
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let rows = try RegistryCall.run(parsed) { call in
            var rows: [ExactJSON] = []
            while let page = try await call.json(
                "GET", "/apus/v1/subjects?limit=1000&offset=\(rows.count)&deleted=\(parsed.has("--deleted"))")["data"]?
                .elements, !page.isEmpty
            {
                rows += page
            }
            return rows
        }
        guard !parsed.has("--json"), !rows.isEmpty else {
            self.finish(.array(rows), ["There are no subjects. 'apus schemas register' adds one."], parsed, terminal)
            return 0
        }
        var table = TextTable([
            .init("Subject"), .init("Type"), .init("Versions", .right), .init("Latest", .right), .init("Id", .right),
            .init("Compatibility"),
        ])
        for row in rows {
            table.add(
                ["subject", "type", "versions", "latest_version", "latest_id", "compatibility"].map {
                    row[$0]?.string ?? row[$0]?.compact ?? ""
                })
        }
        terminal.write(table.text)
        return 0
    }

    private static func show(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard parsed.operands.isEmpty == parsed.isGiven("--id") else {
            throw parsed.misuse("give either a subject or --id")
        }
        let version = try parsed.integer("--version", least: 1)?.description ?? "latest"
        let path = try parsed.integer("--id").map { "/schemas/ids/\($0)" } ?? "\(self.path(parsed))/versions/\(version)"
        let json = try RegistryCall.run(parsed) { try await $0.json("GET", path) }
        self.finish(json, self.lines(of: json["schema"]?.string ?? ""), parsed, terminal)
        return 0
    }

    private static func lines(of text: String) -> [String] {
        let ends: [Character] = ["\n", "\r\n", "\r"]
        return text.split(omittingEmptySubsequences: false) { ends.contains($0) }.map { String($0) }
    }

    private static func body(_ parsed: ParsedCommand) throws -> ExactJSON {
        let path = parsed.required("--file")
        let name = path.lowercased()
        let usual = name.hasSuffix(".proto") ? "protobuf" : name.hasSuffix(".json") ? "json" : "avro"
        guard let format = SchemaFormat(rawValue: (parsed.value("--type") ?? usual).uppercased()) else {
            throw parsed.invalid("--type", "avro, protobuf or json")
        }
        let references = try parsed.values("--reference").map { text in
            guard let sign = text.lastIndex(of: "=") else {
                throw parsed.invalid("--reference", "NAME=SUBJECT or NAME=SUBJECT:VERSION")
            }
            let target = text[sign...].dropFirst()
            let version = target.lastIndex(of: ":").flatMap { colon in
                Int32(target[colon...].dropFirst()).map { (colon, $0) }
            }
            return StoredSchema.Reference(
                name: String(text[..<sign]), subject: String(target[..<(version?.0 ?? target.endIndex)]),
                version: version?.1 ?? -1)
        }
        let text = self.lines(of: try AdminInput.text(of: path)).joined(separator: "\n")
        // An empty text is valid Protobuf, so the registry would store the output of a failed command.
        guard !text.trimmed.isEmpty else { throw CommandFailure("the schema of --file is empty") }
        return .object(StoredSchema(format: format, text: text, references: references).members)
    }

    private static func check(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let body = try self.body(parsed)
        let path =
            "/compatibility\(self.path(parsed))/versions?verbose=true&warnings=true&normalize=\(parsed.has("--normalize"))"
        let versions = "\(self.path(parsed))/versions"
        let (json, exists) = try RegistryCall.run(parsed) { call -> (ExactJSON, Bool) in
            let json = try await call.json("POST", path, body)
            do {
                _ = try await call.json("GET", versions)
                return (json, true)
            } catch let refusal as RegistryCall.Refusal where refusal.status == 404 {
                return (json, false)
            }
        }
        let verdict =
            exists
            ? "The schema is compatible."
            : "The subject '\(parsed.operands[0])' does not exist, so the schema was compared with no version."
        let reasons = (json["messages"]?.elements ?? []).compactMap(\.string)
        let warnings = (json["warnings"]?.elements ?? []).compactMap(\.string).map { "Warning: \($0)" }
        self.finish(json, (reasons.isEmpty ? [verdict] : reasons) + warnings, parsed, terminal)
        return reasons.isEmpty ? 0 : 1
    }

    private static func register(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let body = try self.body(parsed)
        let path = "\(self.path(parsed))/versions?normalize=\(parsed.has("--normalize"))"
        let json = try RegistryCall.run(parsed) { try await $0.json("POST", path, body) }
        let line =
            "The schema is version \(json["version"]?.compact ?? "") of \(parsed.operands[0]), with id \(json["id"]?.compact ?? "")."
        self.finish(json, [line], parsed, terminal)
        return 0
    }

    private static func delete(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let version = try parsed.integer("--version", least: 1).map { "/versions/\($0)" } ?? ""
        let path = "\(self.path(parsed))\(version)?permanent=\(parsed.has("--permanent"))"
        let json = try RegistryCall.run(parsed) { try await $0.json("DELETE", path) }
        let count = AdminOutput.counted(json.elements?.count ?? 1, "version")
        self.finish(
            json,
            ["Deleted \(count) of \(parsed.operands[0]) \(parsed.has("--permanent") ? "permanently" : "softly")."],
            parsed, terminal)
        return 0
    }
}
