/// The internal topics of Kafka, and those that Apus has for inspection, schemas and tables.
package enum InternalTopic {
    package static let offsets = "__consumer_offsets"
    package static let transactions = "__transaction_state"
    package static let shares = "__share_group_state"
    /// The state of the inspector, which is the leader of its only partition.
    package static let management = "__apus_management"
    /// Figures, findings, reports and usage of the past.
    package static let history = "__apus_history"
    /// The records that probes write and read.
    package static let probe = "__apus_probe"
    /// The schema registry.
    package static let schemas = "__apus_schemas"
    /// The commits of Iceberg tables.
    package static let tables = "__apus_tables"
    package static let names: Set<String> = [
        Self.offsets, Self.transactions, Self.shares, Self.management, Self.history, Self.probe, Self.schemas,
        Self.tables,
    ]

    /// The client id with which brokers write to `history` and `probe`.
    package static let writerID = "__apus_inspector"

    package static func isInternal(_ name: String) -> Bool { self.names.contains(name) }

    /// Whether the topic belongs to inspection, the schema registry or tables. Only brokers create, write, alter and delete these.
    package static func isOwn(_ name: String) -> Bool {
        name == Self.management || name == Self.history || name == Self.probe || name == Self.schemas
            || name == Self.tables
    }

    /// One of the groups to which probes commit offsets.
    package static func probeGroup(_ number: Int) -> String { "\(Self.probe)-\(number)" }

    /// Whether the group belongs to probes. Lists and metrics omit these.
    package static func isProbeGroup(_ id: String) -> Bool { id.utf8.starts(with: Self.probe.utf8) }
}
