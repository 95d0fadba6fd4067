package import Core
package import Metadata
package import Wire

/// The last record of each table in `__apus_tables`, on the leader of its only partition.
///
/// A response waits until all earlier records are committed, and each is flushed before that. So what it shows survives a
/// power loss of all brokers.
package struct TableLog: CoordinatorMachine {
    private(set) var entries: [TopicID: Entry] = [:]
    /// Set in responses only.
    package private(set) var cursor = TableUpdate.Cursor.start
    /// Of the last record that took a table away.
    private var removalOffset = Offset.unknown

    struct Entry: Sendable {
        var value: TableRecord.Value
        var offset: Offset
        var epoch: LeaderEpoch
    }

    /// A response: the log as it was before the command.
    package struct Effect: CoordinatorEffect {
        package let answer: (call: CallID, answer: TableLog)?
    }

    package init() {}

    /// Appends `record`, if there is one, unless another leader than that of `epoch` has loaded the log since.
    package func run(_ call: CallID, appending record: TableRecord?, in epoch: LeaderEpoch, _ context: MachineContext)
        -> CommandResult<TableRecord, [Effect]>
    {
        var answer = self
        answer.cursor = TableUpdate.Cursor(epoch: context.leaderEpoch, endOffset: context.appendOffset)
        let effects = [Effect(answer: (call, answer))]
        guard let record, epoch == context.leaderEpoch else { return .answer(effects) }
        return CommandResult(records: [record], response: effects)
    }

    /// What a response has beyond `known`.
    package func update(after known: TableUpdate.Cursor, notes: [TableNote]?) -> TableUpdate {
        let isWhole = known.epoch != self.cursor.epoch || known.endOffset <= self.removalOffset
        let summaries = self.entries.values.compactMap {
            isWhole || $0.offset >= known.endOffset ? $0.value.summary : nil
        }
        return TableUpdate(
            cursor: self.cursor, isWhole: isWhole, summaries: summaries.sorted { $0.topic < $1.topic }, notes: notes)
    }

    package mutating func apply(_ record: TableRecord, at offset: Offset, epoch: LeaderEpoch) {
        self.entries[record.topic] = record.value.map { Entry(value: $0, offset: offset, epoch: epoch) }
        if record.value?.summary == nil { self.removalOffset = offset }
    }

    package mutating func activated(_ context: MachineContext) -> CommandResult<TableRecord, [Effect]> { .answer([]) }

    package var nextDeadline: Instant { .distantFuture }

    package mutating func tick(_ context: MachineContext) -> CommandResult<TableRecord, [Effect]> { .answer([]) }
}

/// A record of `__apus_tables`. Its key and its value each begin with a version.
package struct TableRecord: CoordinatorRecord, Equatable {
    package var topic: TopicID
    /// Nil for a tombstone, after the files of a dropped table were deleted.
    package var value: Value?

    package enum Value: Equatable, Sendable {
        case committed(TableSummary)
        /// The topic was found deleted at this time.
        case dropped(Timestamp)

        var summary: TableSummary? {
            guard case .committed(let summary) = self else { return nil }
            return summary
        }
    }

    package var producer: TransactionalProducer? { nil }

    package func encoded() throws(UnstorableValue) -> EncodedRecord {
        EncodedRecord(key: self.topic.payload, value: self.value.map { $0.payload })
    }

    package static func decode(_ record: EncodedRecord, producer: TransactionalProducer?) throws(DecodeError)
        -> TableRecord?
    {
        guard record.key.array.first == 0 else { return nil }
        let topic = try TopicID(payload: record.key)
        guard let bytes = record.value else { return TableRecord(topic: topic, value: nil) }
        let value = try Value(payload: bytes)
        return TableRecord(topic: topic, value: value)
    }

    package static func marker(_ producer: TransactionalProducer, isCommit: Bool) -> TableRecord? { nil }
}
