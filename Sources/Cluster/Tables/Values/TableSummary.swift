package import Core

/// What every broker knows about the last commit of a table.
package struct TableSummary: Equatable, Sendable {
    package var topic: TopicID
    /// The metadata file that readers get. During a rebuild, all other fields describe the new table.
    package var metadata: TableKey
    /// Only their `brief` parts.
    package var positions: [PartitionIndex: TablePosition]
    /// Without deleted rows.
    package var rowCount: Int64
    package var byteCount: Int64
    package var fileCount: Int
    package var snapshotCount: Int
    /// The time of the current snapshot.
    package var committedAt: Timestamp
    /// The sums over all committed ranges.
    package var skippedCount: Int64
    package var divergedCount: Int64
    /// When one of these sums last grew.
    package var lostAt: Timestamp?
    /// When a keyed table last got a new sign that keys have moved to other partitions, and so have two rows.
    package var keysMovedAt: Timestamp?
    /// When a leader last could not tell whether its log has the records that the table has read.
    package var doubtedAt: Timestamp?
    /// During a rebuild, the key of the new table's metadata file.
    package var rebuiltKey: String?
    /// The rows with `_kafka_error`. A deleted one may count until its file is merged.
    package var errorCount: Int64 = 0
    /// The first error since the table had none, and when the last one was committed. Both outlast their rows.
    package var firstError: String?
    package var lastErrorAt: Timestamp?

    /// The metadata file of the last commit.
    package var newest: TableKey { self.rebuiltKey.flatMap { TableKey($0) } ?? self.metadata }

    /// Whether the table may have rows of records that truncated logs have lost.
    package func outlivesLogs(endingAt ends: [PartitionIndex: TablePosition]) -> Bool {
        self.divergedCount > 0 || self.positions.contains { $0.value.offset > (ends[$0.key]?.offset ?? 0) }
    }
}

/// What the coordinator has to tell operators about a table.
package struct TableNote: Equatable, Sendable {
    package var topic: TopicID
    /// Why the table waits.
    package var cause: String?
    /// Why a term of `apus.table.partition.by` is left out, or why its rows may be wrong.
    package var remark: String?
}

/// The changes of all tables that a broker does not know yet.
package struct TableUpdate: Equatable, Sendable {
    /// For the next request.
    package var cursor: Cursor
    /// Whether `summaries` has all tables.
    package var isWhole: Bool
    package var summaries: [TableSummary]
    /// Of all tables; nil while the coordinator waits for the store at its start.
    package var notes: [TableNote]?

    /// A place in `__apus_tables`, as one of its leaders has it.
    package struct Cursor: Equatable, Sendable {
        package var epoch: LeaderEpoch
        var endOffset: Offset

        /// Of a broker that knows nothing.
        package static let start = Cursor(epoch: .unknown, endOffset: 0)
    }
}
