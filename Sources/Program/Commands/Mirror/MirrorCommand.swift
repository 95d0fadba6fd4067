import API
import Administration
import Client
import Configuration
import Core
import Inspection

/// `apus mirror`: copies another cluster with its offsets, and takes over from it.
enum MirrorCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "mirror", "Copy any Kafka cluster with its offsets, and take over from it.",
                discussion: """
                    The brokers copy batch for batch into read-only topics. New topics and partitions, configs and the \
                    offsets of groups follow. Every broker needs apus.mirror.credentials.dir.
                    """,
                examples: [
                    "apus mirror create old --source old.properties --topics 'orders.*'", "apus mirror status",
                    "apus mirror promote old",
                ]),
            subcommands: [
                Command(self.createDeclaration) { try self.create($0, $1) },
                Command(self.declaration("list", "List the mirrors with their lag.", operands: [])) {
                    try self.list($0, $1)
                },
                Command(self.statusDeclaration) { try self.status($0, $1) },
                Command(self.alterDeclaration) { try self.alter($0, $1) },
                self.plain("pause", "Stop copying. The topics stay read-only.", "POST", "/pause", "is paused"),
                self.plain("resume", "Copy again, and try the failed topics again.", "POST", "/resume", "copies again"),
                Command(
                    self.declaration(
                        "sync",
                        "Copy topics, configs and the offsets of groups now. Exits with 3 if something is not copied.")
                ) {
                    try self.synchronize($0, $1)
                },
                Command(self.promoteDeclaration) { try self.promote($0, $1) },
                Command(self.failoverDeclaration) { try self.failOver($0, $1) },
                Command(self.failbackDeclaration) { try self.turn("failback", $0, $1) },
                Command(self.reverseDeclaration) { try self.turn("reverse", $0, $1) },
                Command(AsideExport.declaration) { try AsideExport.run($0, $1) },
                self.plain(
                    "delete", "Delete a mirror whose topics are all promoted. Its source cannot fail back then.",
                    "DELETE", "",
                    "is deleted; its topics stay"),
            ])
    }

    private static func declaration(
        _ name: String, _ summary: String, discussion: String = "", options: [OptionDeclaration] = [],
        exclusive: [[String]] = [],
        operands: [OperandDeclaration] = [OperandDeclaration("MIRROR", "The name of the mirror.")]
    ) -> CommandDeclaration {
        CommandDeclaration(
            name, summary, discussion: discussion, options: options + RouteCall.options, exclusive: exclusive,
            operands: operands)
    }

    private static func patterns(_ name: String, _ help: String) -> OptionDeclaration {
        OptionDeclaration(name, value: "REGEX", repeated: true, help)
    }

    private static func settings(isNew: Bool) -> [OptionDeclaration] {
        [
            OptionDeclaration(
                "--source", value: "FILE", required: isNew,
                "The name of a client file in the brokers' apus.mirror.credentials.dir."),
            self.patterns("--topics", "The topics whose whole name matches" + (isNew ? "; default: all." : ".")),
            self.patterns("--exclude", "Topics to leave out; '' for none."),
            self.patterns(
                "--groups", "The groups whose offsets are copied; '' for none" + (isNew ? "; default: all." : ".")),
            .flag("--acls", "Also copy the ACLs of topics, groups and transactional ids."),
            .flag("--schemas", "Import the source's schemas into the registry, with their ids."),
            .flag("--no-schemas", "Do not import schemas."),
            .flag("--queues", "Copy the configs of groups, and the start offsets of share groups."),
            .flag("--no-queues", "Do not copy the configs of groups and the offsets of share groups."),
            self.patterns(
                "--reserved-topics", "The chosen topics to copy although their names begin with __; '' for none."),
            OptionDeclaration("--throttle", value: "BYTES_PER_SECOND", "What each broker may fetch from the source."),
        ]
    }

    private static let createDeclaration = Self.declaration(
        "create", "Begin to copy another cluster.",
        discussion: "By default, it also copies schemas and queues if both clusters can have them.",
        options: Self.settings(isNew: true) + [
            OptionDeclaration(
                "--storage", value: "KIND", completion: .choices(["local", "tiered", "cloud"]),
                "local, tiered or cloud; default: that of new topics."),
            OptionDeclaration("--replication-factor", value: "COUNT", "Default: that of new topics."),
            OptionDeclaration(
                "--start", value: "WHERE",
                "beginning, end, or a time such as \(TimeInput.example) in UTC; default: beginning."),
            .flag("--dry-run", "Only list what would be copied, what would not and why, and the missing rights."),
        ], exclusive: [["--schemas", "--no-schemas"], ["--queues", "--no-queues"]])

    private static let statusDeclaration = Self.declaration(
        "status", "Show the progress of each topic, and what is not copied.",
        operands: [OperandDeclaration("MIRROR", required: false, "The name of the mirror; default: all.")])

    private static let alterDeclaration = Self.declaration(
        "alter", "Change what a mirror copies, its throttle or its file.",
        discussion: "New patterns replace the old ones. A topic that is already mirrored stays so.",
        options: Self.settings(isNew: false) + [
            .flag("--no-throttle", "Remove the throttle."),
            .flag("--no-acls", "Stop copying ACLs. The copied ones stay."),
        ],
        exclusive: [
            ["--throttle", "--no-throttle"], ["--acls", "--no-acls"], ["--schemas", "--no-schemas"],
            ["--queues", "--no-queues"],
        ])

    private static let promoteDeclaration = Self.declaration(
        "promote", "Make topics writable once both sides are equal. Exits with 1 if they differ.",
        discussion: """
            Stop the source's producers first. It waits until the source has stood still for 10 s, and copies configs and \
            offsets once more. If the sides still differ, the topics stay mirrors.
            """,
        options: [
            Self.patterns("--topics", "Only these topics. The mirror goes on for the others."),
            OptionDeclaration(
                "--verify", value: "RECORDS", completion: .choices(["last", "all"]),
                "Compare the last records, or read all on both sides; default: last."),
            OptionDeclaration(
                "--wait", value: "SECONDS", "How long the sides may differ, besides those 10 s; default: 60."),
        ])

    private static let failoverDeclaration = Self.declaration(
        "failover", "Make topics writable now, without the source, and tell what may be missing.",
        discussion:
            "Open transactions are aborted. It cannot be undone, but an Apus source can follow with 'failback'.",
        options: [
            Self.patterns("--topics", "Only these topics. The mirror goes on for the others."),
            .flag("--dry-run", "Only tell what may be missing."),
            RetentionPrompt.option,
        ])

    private static func turnOptions(source: String) -> [OptionDeclaration] {
        [
            OptionDeclaration("--source", value: "FILE", source + " Not needed to continue."),
            .flag("--dry-run", "Only check, and tell what would happen to each topic."),
            .flag(
                "--discard-earlier",
                "Let the old source delete early records that the new one lacks, and tables of topics copied anew."),
            OptionDeclaration("--wait", value: "SECONDS", "How long each step may wait; default: 120."),
        ]
    }

    private static let failbackDeclaration = Self.declaration(
        "failback", "After a failover, make the old source a mirror of the new one. Exits with 1 if refused.",
        discussion: """
            Run it at the old source, with the name of the mirror at the other site. Both must run Apus. The topics here \
            become read-only. Records that only this site has move to topics that 'apus mirror export' prints. Repeat \
            the command to continue after an interruption.
            """,
        options: Self.turnOptions(source: "The client file of this cluster's brokers that leads to the other site."))

    private static let reverseDeclaration = Self.declaration(
        "reverse", "Swap a mirror and its source without losing a record. Exits with 1 if refused.",
        discussion: """
            Run it at the mirror. Both sites must run Apus. The source stops taking writes, the topics here catch up and \
            become writable, and the source becomes their mirror. Repeat the command to continue after an interruption.
            """,
        options: Self.turnOptions(source: "The client file of the OTHER site's brokers that leads to this cluster.") + [
            .flag("--undo", "Make the source writable again after an interrupted switch.")
        ], exclusive: [["--undo", "--dry-run"]])

    // MARK: - Requests

    private static func run<Value: Sendable>(
        _ parsed: ParsedCommand, _ body: @escaping @Sendable (RouteCall) async throws -> Value
    ) throws -> Value {
        guard !parsed.operands.contains("") else { throw parsed.misuse("the name of the mirror is empty") }
        let absence = "this broker cannot mirror; it must be one of Apus with apus.mirror.credentials.dir"
        return try ClientSession.administer(parsed) {
            try await body(RouteCall(admin: $0, command: parsed, absence: absence))
        }
    }

    private static func path(_ name: String) -> String { "/mirrors/\(name.percentEncoded)" }

    /// Null if the option is not given. No name has a comma, so commas outside of braces separate patterns.
    private static func patterns(_ option: String, _ parsed: ParsedCommand) -> JSONValue {
        guard parsed.isGiven(option) else { return .null }
        let parts = parsed.values(option).flatMap {
            $0.contains("{") ? [$0] : $0.split(separator: ",").map { String($0).trimmed }
        }
        return .array(parts.map { .string($0) })
    }

    private static func number(_ option: String, least: Int, _ parsed: ParsedCommand) throws -> JSONValue {
        try parsed.integer(option, least: least).map { .integer(Int64($0)) } ?? .null
    }

    private static func waitSeconds(_ parsed: ParsedCommand) throws -> JSONValue {
        try parsed.interval("--wait", least: .seconds(1)).map { JSONValue.integer($0.milliseconds / 1000) } ?? .null
    }

    private static func choice(_ name: String, _ parsed: ParsedCommand) -> JSONValue {
        parsed.has("--\(name)") ? .boolean(true) : parsed.has("--no-\(name)") ? .boolean(false) : .null
    }

    private static func plain(_ name: String, _ summary: String, _ method: String, _ tail: String, _ result: String)
        -> Command
    {
        Command(self.declaration(name, summary)) { parsed, terminal in
            let mirror = parsed.operands[0]
            _ = try self.run(parsed) { try await $0.json(method, self.path(mirror) + tail) }
            AdminOutput.show(.object(["name": .string(mirror)]), or: ["Mirror \(mirror) \(result)."], parsed, terminal)
            return 0
        }
    }

    /// The risk that the options about schemas bring.
    private static func registryNote(_ parsed: ParsedCommand) -> String {
        switch self.choice("schemas", parsed) {
        case .boolean(true): "Pause the mirror before you replace the source's registry: a new one may reuse ids.\n"
        case .boolean(false): "Schema ids are not compared now, so consumers here may decode with the wrong schema.\n"
        default: ""
        }
    }

    private static func create(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let throttle = try self.number("--throttle", least: 1024, parsed)
        let factor = try self.number("--replication-factor", least: 1, parsed)
        let json = try self.run(parsed) { call in
            try await call.json(
                "POST", "/mirrors",
                body: [
                    "name": .string(parsed.operands[0]), "source": .string(parsed.required("--source")),
                    "topics": self.patterns("--topics", parsed), "exclude": self.patterns("--exclude", parsed),
                    "groups": self.patterns("--groups", parsed), "acls": self.choice("acls", parsed),
                    "schemas": self.choice("schemas", parsed), "throttle": throttle,
                    "storage": AdminOutput.json(text: parsed.value("--storage")), "replication_factor": factor,
                    "start": AdminOutput.json(text: parsed.value("--start")), "queues": self.choice("queues", parsed),
                    "reserved_topics": self.patterns("--reserved-topics", parsed),
                    "dry_run": self.choice("dry-run", parsed),
                ])
        }
        APIView(json).print(or: MirrorText.preview(json) + self.registryNote(parsed), parsed, terminal)
        return 0
    }

    private static func list(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let json = try self.run(parsed) { try await $0.json("GET", "/mirrors") }
        APIView(json).print(or: MirrorText.list(json.rows), parsed, terminal)
        return 0
    }

    private static func status(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let mirrors = try self.run(parsed) { call in
            let names =
                parsed.operands.isEmpty
                ? try await call.json("GET", "/mirrors").rows.map { $0.shown("name") } : parsed.operands
            var mirrors: [JSONValue] = []
            for name in names { mirrors.append(try await call.json("GET", self.path(name))) }
            return mirrors
        }
        let text = mirrors.isEmpty ? MirrorText.list([]) : mirrors.map(MirrorText.status).joined(separator: "\n")
        APIView(parsed.operands.isEmpty ? .object(["data": .array(mirrors)]) : mirrors[0]).print(
            or: text, parsed, terminal)
        return 0
    }

    private static func alter(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard
            self.alterDeclaration.options.dropLast(RouteCall.options.count).contains(where: { parsed.isGiven($0.name) })
        else { throw parsed.misuse("give at least one option that changes the mirror") }
        let throttle = try self.number("--throttle", least: 1024, parsed)
        let json = try self.run(parsed) { call in
            try await call.json(
                "PATCH", self.path(parsed.operands[0]),
                body: [
                    "source": AdminOutput.json(text: parsed.value("--source")),
                    "topics": self.patterns("--topics", parsed), "exclude": self.patterns("--exclude", parsed),
                    "groups": self.patterns("--groups", parsed), "acls": self.choice("acls", parsed),
                    "schemas": self.choice("schemas", parsed), "throttle": throttle,
                    "no_throttle": self.choice("no-throttle", parsed), "queues": self.choice("queues", parsed),
                    "reserved_topics": self.patterns("--reserved-topics", parsed),
                ])
        }
        APIView(json).print(or: "Changed mirror \(json.shown("name")).\n" + self.registryNote(parsed), parsed, terminal)
        return 0
    }

    private static func synchronize(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let json = try self.run(parsed) { try await $0.json("POST", self.path(parsed.operands[0]) + "/sync") }
        APIView(json).print(or: MirrorText.round(json), parsed, terminal)
        return json["omissions"]?.array?.contains { $0.flag("fault") } == true ? AdminOutput.partialStatus : 0
    }

    private static func promote(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let seconds = try self.waitSeconds(parsed)
        let json = try self.run(parsed) { call in
            while true {
                let json = try await call.json(
                    "POST", self.path(parsed.operands[0]) + "/promote",
                    body: [
                        "topics": self.patterns("--topics", parsed),
                        "verify": AdminOutput.json(text: parsed.value("--verify")), "wait_seconds": seconds,
                    ])
                guard let line = MirrorText.step(json) else { return json }
                if !parsed.has("--json") { terminal.progress(line) }
            }
        }
        terminal.progress("")
        APIView(json).print(or: MirrorText.promotion(json), parsed, terminal)
        return json.text("step") == "promoted" ? 0 : 1
    }

    /// - Parameter action: `failback` or `reverse`.
    private static func turn(_ action: String, _ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let seconds = try self.waitSeconds(parsed)
        let json = try self.run(parsed) { call -> JSONValue in
            defer { terminal.progress("") }
            while true {
                let json = try await call.json(
                    "POST", self.path(parsed.operands[0]) + "/\(action)",
                    body: [
                        "source": AdminOutput.json(text: parsed.value("--source")), "wait_seconds": seconds,
                        "dry_run": self.choice("dry-run", parsed), "undo": self.choice("undo", parsed),
                        "discard_earlier": self.choice("discard-earlier", parsed),
                    ])
                guard let line = MirrorText.turnStep(json) else { return json }
                if !parsed.has("--json") { terminal.progress(line) }
            }
        }
        APIView(json).print(or: MirrorText.turn(json, isFailback: action == "failback"), parsed, terminal)
        return json.text("step") == "refused" ? 1 : 0
    }

    private static func failOver(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        if !parsed.has("--dry-run"), RetentionPrompt.asks(parsed) {
            let preview = try self.requestFailover(parsed, dryRun: .boolean(true))
            terminal.write(MirrorText.failover(preview))
            try RetentionPrompt.ask(terminal)
        }
        let json = try self.requestFailover(parsed, dryRun: self.choice("dry-run", parsed))
        APIView(json).print(or: MirrorText.failover(json), parsed, terminal)
        return 0
    }

    private static func requestFailover(_ parsed: ParsedCommand, dryRun: JSONValue) throws -> JSONValue {
        try self.run(parsed) { call in
            try await call.json(
                "POST", self.path(parsed.operands[0]) + "/failover",
                body: ["topics": self.patterns("--topics", parsed), "dry_run": dryRun])
        }
    }
}
