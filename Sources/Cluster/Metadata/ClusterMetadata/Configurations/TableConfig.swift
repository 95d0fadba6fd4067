package import Core

/// The configs of a topic's Iceberg table. Brokers have no defaults for them.
package struct TableConfig: Hashable, Sendable {
    /// How records become rows.
    package enum Mode: String, Hashable, Sendable {
        case off, append, upsert, debezium
    }

    /// Where the schema of a value comes from.
    package enum Values: String, Hashable, Sendable {
        case registry, latest, bytes
    }

    package var mode: Mode
    package var values: Values
    /// Iceberg's transforms; empty for an unpartitioned table.
    package var partitionBy: String
    package var lag: Interval
    /// -1 means forever.
    package var retentionMilliseconds: Int64
    /// How long a replaced snapshot stays; nil for `apus.table.delete.delay.ms`.
    package var historyMilliseconds: Int64?
    /// How long retention and compaction wait for the table; nil for no limit.
    package var hold: Interval?
    /// The metadata offset at which the table was last switched off or got a shorter hold; 0 if never.
    package var holdChange: Int64
    /// Debezium's `unavailable.value.placeholder`; nil for its default.
    package var placeholder: String?

    package var holdMilliseconds: Int64 { self.hold?.milliseconds ?? Int64.max }

    package static let key = "apus.table"
    package static let valuesKey = "apus.table.values"
    package static let partitionKey = "apus.table.partition.by"
    package static let lagKey = "apus.table.lag.ms"
    package static let retentionKey = "apus.table.retention.ms"
    package static let historyKey = "apus.table.history.ms"
    package static let holdKey = "apus.table.hold.ms"
    /// Only the controller writes it, and clients do not see it.
    package static let holdChangeKey = "apus.table.hold.change"
    /// The partitioning of keyed tables, with which each file belongs to one leader.
    package static let keyedPartitioning = "_kafka_partition"

    /// Reads a topic's own configs. An invalid value counts as the default, because another release may have accepted it.
    package init(_ configs: [String: String]) {
        func number(_ key: String, _ range: ClosedRange<Int64>) -> Int64? {
            guard let text = configs[key], let value = Int64(text.trimmed), range.contains(value) else { return nil }
            return value
        }
        self.mode = Mode(rawValue: configs[Self.key]?.trimmed ?? "") ?? .off
        self.values = Values(rawValue: configs[Self.valuesKey]?.trimmed ?? "") ?? .registry
        self.partitionBy = configs[Self.partitionKey]?.trimmed ?? "day(_kafka_timestamp)"
        self.lag = .milliseconds(number(Self.lagKey, 100...86_400_000) ?? 60_000)
        self.retentionMilliseconds = number(Self.retentionKey, 0...Int64.max) ?? -1
        self.historyMilliseconds = number(Self.historyKey, (-1)...Int64.max).map { $0 < 0 ? Int64.max : $0 }
        let hold: Int64 = number(Self.holdKey, (-1)...Int64.max) ?? 604_800_000
        self.hold = hold < 0 ? nil : Interval.milliseconds(hold)
        self.holdChange = number(Self.holdChangeKey, 0...Int64.max) ?? 0
        self.placeholder = configs["apus.table.placeholder"]
        if self.isKeyed {
            self.partitionBy = Self.keyedPartitioning
            self.retentionMilliseconds = -1
        }
    }

    package var isOn: Bool { self.mode != .off }

    /// Whether a record replaces the row of its key.
    package var isKeyed: Bool { self.mode == .upsert || self.mode == .debezium }

    /// The name in the catalog. Some readers take a dot for the end of a namespace.
    package static func tableName(ofTopic topic: String) -> String {
        topic.split(separator: ".", omittingEmptySubsequences: false).joined(separator: "_")
    }
}
