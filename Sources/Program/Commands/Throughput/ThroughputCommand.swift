import API
import Administration
import Client
import Configuration
import Core
import Inspection
import Operations
import Replication
import System

/// `apus throughput`: the reserved rates and ceilings of the whole cluster.
enum ThroughputCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "throughput", "Show and set the throughput of the whole cluster.",
                discussion: """
                    Clients together get up to the ceiling, on whichever brokers their load falls. What exceeds the \
                    reserved rate is metered as elastic. Without these settings nothing is limited.
                    """,
                examples: [
                    "apus throughput set --produce-reserved 60MB --produce-ceiling 120MB", "apus throughput show",
                ]),
            subcommands: [
                Command(self.showDeclaration) { try self.show($0, $1) },
                Command(self.setDeclaration) { try self.set($0, $1) },
                Command(self.scheduleDeclaration) { try self.schedule($0, $1) },
            ])
    }

    private static let showDeclaration = CommandDeclaration(
        "show", "Show the limits that apply now, their use, and the schedules.", options: AdminOutput.options)

    private static let rates: [(option: String, rate: ThroughputSettings.Rate, help: String)] = [
        ("produce-reserved", .produceReserved, "The reserved rate of all producers."),
        ("produce-ceiling", .produceCeiling, "The rate at which producers are throttled."),
        ("fetch-reserved", .fetchReserved, "The reserved rate of all consumers."),
        ("fetch-ceiling", .fetchCeiling, "The rate at which consumers are throttled."),
    ]

    private static let setDeclaration = CommandDeclaration(
        "set", "Set the edition, reserved rates or ceilings.",
        options: ThroughputCommand.rates.map { OptionDeclaration("--\($0.option)", value: "BYTES_PER_SECOND", $0.help) }
            + [
                OptionDeclaration(
                    "--edition", value: "EDITION", completion: .choices(Edition.allCases.map(\.rawValue)),
                    "Selects the availability target, and the ceilings that are not set."),
                OptionDeclaration(
                    "--unset", value: "SETTING", repeated: true,
                    completion: .choices(ThroughputCommand.rates.map(\.option) + ["edition"]),
                    "Remove a setting. A value in server.properties then applies."),
            ] + AdminOutput.options,
        examples: [
            "apus throughput set --edition standard --produce-reserved 60MB",
            "apus throughput set --unset produce-ceiling",
        ])

    private static let scheduleDeclaration = CommandDeclaration(
        "schedule", "Raise the reserved rates at set times, or remove such a schedule.",
        discussion: """
            Of overlapping schedules, the highest applies. A start that a change of the clocks skips moves forward by \
            the gap, and one that occurs twice means the first.
            """,
        options: [
            OptionDeclaration(
                "--on", value: "DAYS", "daily, weekdays such as mon,fri or mon-fri, or a date; default: daily."),
            OptionDeclaration("--at", value: "HH:MM", "The local time of the start."),
            OptionDeclaration("--for", value: "SECONDS", "The elapsed time until the end, such as 90m or 2h."),
            OptionDeclaration("--zone", value: "ZONE", "Such as Europe/Berlin; default: UTC."),
            OptionDeclaration("--produce", value: "BYTES_PER_SECOND", "The reserved rate of producers."),
            OptionDeclaration("--fetch", value: "BYTES_PER_SECOND", "The reserved rate of consumers."),
            .flag("--remove", "Remove the schedule."),
        ] + AdminOutput.options,
        exclusive: ["--on", "--at", "--for", "--zone", "--produce", "--fetch"].map { ["--remove", $0] },
        operands: [OperandDeclaration("NAME", "The name of the schedule.")],
        examples: ["apus throughput schedule night --at 02:30 --for 2h --zone Europe/Berlin --produce 200MB"])

    private static func show(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        try self.run(parsed, terminal) { _ in }
    }

    private static func set(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let unset = parsed.values("--unset")
        if let name = unset.first(where: { parsed.isGiven("--\($0)") }) {
            throw parsed.misuse("\(name) is both set and unset")
        }
        var rates: [ThroughputSettings.Rate: Int64?] = [:]
        for (option, rate, _) in self.rates {
            let value = try parsed.integer("--\(option)", least: 1, most: Int(ThroughputSchedule.rateMax))
            if value != nil || unset.contains(option) { rates.updateValue(value.map(Int64.init), forKey: rate) }
        }
        let edition: Edition?? = unset.contains("edition") ? .some(nil) : parsed.value("--edition").map(Edition.init)
        guard edition != nil || !rates.isEmpty else { throw parsed.misuse("give an edition, a rate or --unset") }
        self.warnOfMissingUnits(in: self.rates.map { "--\($0.option)" }, parsed, terminal)
        return try self.run(parsed, terminal) { [rates] in try await $0.change(edition: edition, rates: rates) }
    }

    private static func schedule(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let name = parsed.operands.first ?? ""
        if parsed.has("--remove") { return try self.run(parsed, terminal) { try await $0.removeSchedule(named: name) } }
        guard let seconds = try parsed.integer("--for", least: 60, most: ThroughputSchedule.minutesMax * 60) else {
            throw parsed.misuse("a schedule needs --at, --for, and --produce or --fetch")
        }
        guard seconds.isMultiple(of: 60) else { throw parsed.invalid("--for", "whole minutes") }
        var fields = ["name": name, "minutes": "\(seconds / 60)"]
        fields["on"] = parsed.value("--on") ?? "daily"
        (fields["at"], fields["zone"]) = (parsed.value("--at"), parsed.value("--zone"))
        for rate in ["produce", "fetch"] { fields[rate] = try parsed.integer("--\(rate)")?.description }
        self.warnOfMissingUnits(in: ["--produce", "--fetch"], parsed, terminal)
        return try self.run(parsed, terminal) { [fields] settings in
            try await settings.addSchedule(fields)
            let usual = settings.configuration
            for (name, reserved) in [("produce", usual.produce.reserved), ("fetch", usual.fetch.reserved)] {
                guard let reserved, let rate = fields[name].flatMap({ Int64($0) }), rate <= reserved else { continue }
                terminal.complain(
                    "warning: --\(name) has no effect: a schedule only raises, and \(AdminOutput.size(reserved))/s "
                        + "are always reserved")
            }
        }
    }

    /// A ceiling of `120` in place of `120MB` all but stops the clients.
    private static func warnOfMissingUnits(in options: [String], _ parsed: ParsedCommand, _ terminal: Terminal) {
        for option in options {
            guard let rate = parsed.value(option).flatMap({ Int($0) }), (1..<10_000).contains(rate) else { continue }
            terminal.complain("warning: \(option) \(rate) means bytes per second; for megabytes, write \(rate)MB")
        }
    }

    /// Makes a change, and shows the result.
    private static func run(
        _ parsed: ParsedCommand, _ terminal: Terminal,
        change: @escaping @Sendable (ThroughputSettings) async throws -> Void
    ) throws -> Int32 {
        let report = try ClientSession.administer(parsed) { admin in
            do {
                try await change(try await ThroughputSettings(admin))
            } catch let error as APIError {
                guard let field = error.field, field != "name" else { throw CommandFailure(error.reason) }
                throw CommandFailure("--\(String(field.map { $0 == "_" ? "-" : $0 })): \(error.reason)")
            }
            let plan = ThroughputPlan(try await ThroughputSettings(admin).configuration, zonesIn: PosixFileSystem())
            return ThroughputReport(plan, rates: await self.usedRates(admin), at: WallClock.now())
        }
        APIView(report, as: ThroughputReport.output).print(or: self.text(of: report), parsed, terminal)
        return 0
    }

    /// Nil if the cluster does not tell them.
    private static func usedRates(_ admin: Admin) async -> ByDirection<Int64>? {
        do {
            let shown = try await RouteCall(admin: admin).json("GET", "/throughput")
            let rates = Direction.allCases.compactMap { shown[$0.rawValue]?["used"]?.string.flatMap { Int64($0) } }
            return rates.count == 2 ? ByDirection(produce: rates[0], fetch: rates[1]) : nil
        } catch {
            // Limits also work on brokers without inspection, which have no routes.
            return nil
        }
    }

    private static func text(of report: ThroughputReport) -> String {
        func text(_ rate: Int64?) -> String { rate.map { "\(AdminOutput.size($0))/s" } ?? "-" }
        let edition = report.edition.map { "Edition: \($0.rawValue)\n" } ?? ""
        var limits = TextTable([
            .init("Direction"), .init("Reserved", .right), .init("Ceiling", .right), .init("Used", .right),
            .init("Schedule"),
        ])
        for direction in Direction.allCases {
            let limit = report.limits[direction]
            limits.add([
                direction.rawValue, text(limit.reserved), limit.ceiling == nil ? "none" : text(limit.ceiling),
                text(report.rates?[direction]), limit.schedule ?? "-",
            ])
        }
        guard !report.schedules.isEmpty else { return edition + limits.text }
        var schedules = TextTable([
            .init("Schedule"), .init("When"), .init("For", .right), .init("Produce", .right),
            .init("Fetch", .right),
            .init("Next start"),
        ])
        for schedule in report.schedules {
            let rule = schedule.rule
            let next = schedule.period.map { InspectCommand.time(UTCTime($0.lowerBound).description) }
            schedules.add([
                rule.name, "\(rule.days) \(rule.start) \(rule.zone)",
                Wording.duration(milliseconds: Int64(rule.minutes) * 60_000), text(rule.produce),
                text(rule.fetch),
                schedule.isRunning ? "running" : next ?? "never",
            ])
        }
        return edition + limits.text + "\n" + schedules.text
    }
}
