import Configuration
import Simulation

/// The command line of `apus-simulate`.
enum SimulationOptions {
    static let declaration = CommandDeclaration(
        "apus-simulate", "Simulate clusters with faults in virtual time.",
        discussion: """
            The same seed produces the same simulation on every machine. --seed runs one simulation. --seeds and \
            --fresh run many in separate processes, shrink each failure and print it as one line of JSON. Exits with 1 \
            if a check fails. See docs/internals/simulation.md.
            """,
        options: [
            OptionDeclaration("--seed", value: "N", "The seed of a single simulation; default: 1."),
            OptionDeclaration("--seeds", value: "A..B", "Run these seeds (inclusive)."),
            .flag("--fresh", "Run new seeds until --seconds have passed."),
            OptionDeclaration(
                "--events", value: "M", "The number of events before faults end; default: \(SeedPlan.eventsDefault)."),
            OptionDeclaration(
                "--with", value: "WORKLOAD", "Skip seeds without this workload, such as retention, tiered or cloud."),
            OptionDeclaration("--each", value: "N", "Of --seeds, run only enough for N seeds of each workload."),
            OptionDeclaration("--jobs", value: "N", "The number of processes; default: 2."),
            OptionDeclaration("--seconds", value: "N", "Start no new seed after this time."),
            OptionDeclaration(
                "--state", value: "FILE", completion: .files,
                "The file that records completed seeds, to continue later."),
            OptionDeclaration(
                "--failures", value: "FILE", completion: .files, "Also append failures to this file."),
            .flag("--trace", "Print every event of a single simulation."),
            .flag("--shrink", "Shrink the failure of a single seed."),
            OptionDeclaration("--faults", value: "PLACE,...", "Use only these faults of the seed's plan, or none."),
            OptionDeclaration("--writers", value: "N", "The maximum number of producers."),
            OptionDeclaration("--readers", value: "N", "The maximum number of consumers."),
            .flag("--no-administrator", "Do not change topics or zones."),
            .flag("--no-restarts", "Do not restart producers."),
            .flag("--no-dead", "Restart all nodes at the end."),
            .flag("--no-retention", "Let no records expire, and delete none."),
            .flag("--no-quotas", "Set no client quotas."),
            .flag("--no-groups", "Run no consumer groups."),
            .flag("--no-transactions", "Run no transactions."),
            .flag("--transactions", "The same as --with transactions."),
            .flag("--no-compaction", "Compact no topics."),
            .flag("--worker", "Print one line of JSON per seed; for internal use."),
        ],
        exclusive: [
            ["--seed", "--seeds", "--fresh"], ["--transactions", "--no-transactions"], ["--transactions", "--with"],
            ["--each", "--with"], ["--each", "--transactions"],
        ],
        examples: [
            "apus-simulate --seed 1", "apus-simulate --seed 1 --trace",
            "apus-simulate --seeds 1..10000 --jobs 2 --state .local/simulation.json",
        ])

    /// The workload that seeds must have; nil if all seeds run.
    static func workload(_ parsed: ParsedCommand) -> String? {
        parsed.has("--transactions") ? "transactions" : parsed.value("--with")
    }

    /// Throws if none of the first seeds has the workload, because all seeds would be skipped.
    static func checkWorkload(_ parsed: ParsedCommand) throws {
        guard let wanted = self.workload(parsed) else { return }
        var names: Set = [SeedPlan.togetherName]
        for seed in UInt64(1)...200 where !names.contains(wanted) { names.formUnion(Simulator.workloads(seed: seed)) }
        if !names.contains(wanted) {
            throw parsed.invalid("--with", "one of " + names.sorted().joined(separator: ", "))
        }
    }

    /// The parts of the seed's scenario that the options remove.
    static func narrowing(_ parsed: ParsedCommand) throws -> Narrowing {
        var narrowing = Narrowing()
        narrowing.events = try parsed.integer("--events", least: 1).map { UInt64($0) }
        narrowing.writersMax = try parsed.integer("--writers", least: 1)
        narrowing.readersMax = try parsed.integer("--readers")
        narrowing.withoutAdmin = parsed.has("--no-administrator")
        narrowing.withoutRestarts = parsed.has("--no-restarts")
        narrowing.withoutDead = parsed.has("--no-dead")
        narrowing.withoutRetention = parsed.has("--no-retention")
        narrowing.withoutQuotas = parsed.has("--no-quotas")
        narrowing.withoutGroups = parsed.has("--no-groups")
        narrowing.withoutTransactions = parsed.has("--no-transactions")
        narrowing.withoutCompaction = parsed.has("--no-compaction")
        if let text = parsed.value("--faults") {
            let places = text == "none" ? [] : text.split(separator: ",").map { Int($0) }
            guard !places.contains(nil) else { throw parsed.invalid("--faults", "places like 0,3,7, or none") }
            narrowing.steps = places.compactMap(\.self).sorted()
        }
        return narrowing
    }
}
