import Administration
import Client
import Configuration
import Core

/// Where the plan of `apus reassign` comes from: a file, or options from which it is generated.
struct ReassignSource: Sendable {
    private let file: ReassignmentPlan?
    private let choices: [PartitionChoice]
    private let brokers: [NodeID]?
    private let replicas: [NodeID]?
    private let replicationFactor: Int?
    private let usesZones: Bool

    static let fileOption = OptionDeclaration(
        "--reassignment-json-file", short: "-f", value: "FILE", completion: .files,
        #"The plan: {"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2]}]}; - is standard input."#)

    static let options: [OptionDeclaration] = [
        AdminInput.topicOption("The topic to move, optionally with partitions."),
        OptionDeclaration(
            "--topics-to-move-json-file", value: "FILE", completion: .files,
            #"The topics to move: {"topics": [{"topic": "orders"}]}."#),
        OptionDeclaration("--broker-list", value: "ID,...", "Spread the replicas over these brokers."),
        OptionDeclaration("--replication-factor", short: "-r", value: "COUNT", "The new replication factor."),
        OptionDeclaration("--replicas", value: "ID,...", "Exactly these replicas, the preferred leader first."),
        .flag("--disable-rack-aware", "Do not spread the replicas over zones."),
    ]

    static let exclusive = [["--replicas", "--broker-list"], ["--replicas", "--replication-factor"]]

    /// The plan of the file option; nil if it is not given.
    static func plan(_ parsed: ParsedCommand) throws(CommandFailure) -> ReassignmentPlan? {
        try AdminInput.json(self.fileOption.name, parsed) { try ReassignmentPlan($0) }
    }

    init(_ parsed: ParsedCommand) throws {
        if parsed.isGiven(Self.fileOption.name), let other = Self.options.first(where: { parsed.isGiven($0.name) }) {
            throw parsed.misuse("\(Self.fileOption.name) and \(other.name) cannot be combined")
        }
        self.brokers = try AdminInput.brokers("--broker-list", parsed)
        self.replicas = try AdminInput.brokers("--replicas", parsed)
        self.replicationFactor = try parsed.integer("--replication-factor", least: 1, most: Int(Int16.max))
        self.usesZones = !parsed.has("--disable-rack-aware")
        self.file = try Self.plan(parsed)
        let listed = try AdminInput.json("--topics-to-move-json-file", parsed, PartitionFile.topics) ?? []
        self.choices = try AdminInput.choices(parsed) + listed.map { try PartitionChoice($0, parsed) }
        let hasGoal = self.brokers != nil || self.replicas != nil || self.replicationFactor != nil
        guard self.file != nil || (!self.choices.isEmpty && hasGoal) else {
            throw parsed.misuse(
                "specify --topic with --broker-list, --replication-factor or --replicas"
                    + (parsed.path.last == "execute" ? ", or a plan with \(Self.fileOption.name)" : ""))
        }
    }

    /// The plan of the file, or a new one.
    func plan(_ admin: Admin) async throws -> ReassignmentPlan {
        if let file = self.file { return file }
        return try await self.generate(admin).proposed
    }

    func generate(_ admin: Admin) async throws -> (current: ReassignmentPlan, proposed: ReassignmentPlan) {
        let partitions = try await PartitionChoice.partitions(of: self.choices, admin)
        let plans = try await admin.proposeReassignment(
            of: partitions, brokers: self.replicas ?? self.brokers,
            replicationFactor: self.replicas?.count ?? self.replicationFactor, usesZones: self.usesZones)
        guard let replicas = self.replicas else { return plans }
        return (plans.current, ReassignmentPlan(partitions.map { .init($0, replicas) }))
    }
}
