import ApusCore
import ClusterMetadata
import Iceberg
import NodeAssembly
import TableKeeping
import Tables

/// Compares the newest snapshot that any broker serves with the committed records of the table's topic.
///
/// The topic has `apus.table.values=bytes` from its creation. Nothing may remove its records but retention and compaction
/// while the table is on, so no row may be missing.
final class TableCheck {
    private let watch: ClusterWatch
    private let topic: String
    private let isKeyed: Bool
    private let store: ObservedStore
    private var topicID: TopicID?
    private var table: ObservedTable
    private(set) var garbage: TableGarbage
    private var positions: [PartitionIndex: TablePosition] = [:]
    /// Whether the last comparison left out a partition.
    private(set) var isBlind = false

    init(_ topic: String, isKeyed: Bool, watch: ClusterWatch) {
        guard let store = watch.store else { preconditionFailure("a table needs an object store") }
        self.watch = watch
        self.topic = topic
        self.isKeyed = isKeyed
        self.store = store
        self.table = ObservedTable(store.objects)
        self.garbage = TableGarbage(store)
    }

    var invariant: Invariant { self.isKeyed ? .newestRows : .sameRows }

    /// Describes committed records that the table has yet to reach; nil if there are none, or if it is frozen.
    var backlog: String? {
        let memory = self.watch.memory
        guard let topic = memory.metadata.topic(named: self.topic),
            memory.metadata.tableConfig(ofTopic: self.topic).isOn
        else { return nil }
        guard topic.id == self.topicID, self.table.metadata != nil else { return "\(self.topic) has no table yet" }
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            guard let last = memory.committed[id]?.batches.last else { continue }
            let position = self.positions[index]
            if let position, position.offset >= last.endOffset, position.epoch >= last.epoch { continue }
            return "the table of \(memory.name(id)) is at \(position?.offset.rawValue ?? 0) of \(last.endOffset)"
        }
        return nil
    }

    func look() {
        let current = self.watch.memory.metadata.topic(named: self.topic)
        if current?.id != self.topicID {
            self.topicID = current?.id
            self.table = ObservedTable(self.store.objects)
            self.positions = [:]
            self.isBlind = false
            self.garbage.topicDeleted()
        }
        guard let topic = current else { return }
        let served: [TableSummary] = self.watch.cluster.running.compactMap { $0.node?.tables?.summaries[topic.id] }
        let newest: TableSummary? = served.max { $0.metadata < $1.metadata }
        do {
            if let newest, self.table.metadata.map({ $0 < newest.metadata }) ?? true {
                try self.table.read(newest.metadata)
                self.positions = newest.positions
                self.isBlind = false
                for index in topic.partitionIndexes {
                    let id = TopicIDPartition(topicID: topic.id, partition: index)
                    guard let difference = self.difference(in: id) else { continue }
                    throw Violation(self.invariant, "\(newest.metadata) of \(self.topic)-\(index) \(difference)")
                }
            }
            try self.table.checkFiles()
            if let newest { self.garbage.look(at: newest, of: topic, needed: self.table.needed, in: self.watch.memory) }
        } catch {
            self.watch.report(error as? Violation ?? Violation(.wholeTable, "the table of \(self.topic): \(error)"))
        }
    }

    private func difference(in id: TopicIDPartition) -> String? {
        let memory = self.watch.memory
        let rows: [RecordLedger.Row] = self.table.rows[id.partition] ?? []
        // The rows of records that an election has given up stay. A further election can bring these records back.
        let forkCount: Int = memory.forks[id]?.count ?? 0
        var found: Set<RecordLedger.Row> = []
        var keys: Set<UInt64> = []
        for row in rows {
            if !found.insert(row).inserted, forkCount < 2 { return "has \(row) twice" }
            if self.isKeyed, !keys.insert(row.record.key).inserted { return "has \(row) and another row of its key" }
        }
        let position = self.positions[id.partition]
        let end: Offset = position?.offset ?? 0
        if end == 0, rows.isEmpty { return nil }
        guard let log = memory.committed[id], memory.claimedEnd(id) == log.endOffset,
            let committed = (memory.ledgers[id] ?? RecordLedger()).rows(of: log),
            forkCount == 0 || (!self.isKeyed && log.batch(at: end - 1)?.epoch == position?.epoch)
        else {
            self.isBlind = true
            return nil
        }
        if end > log.endOffset { return "is at \(end), but the committed records end at \(log.endOffset)" }
        var expected: [RecordLedger.Row] = committed.filter { $0.record.offset < end }
        if self.isKeyed {
            var newest: [UInt64: Offset] = [:]
            for row in expected { newest[row.record.key] = row.record.offset }
            expected = expected.filter { $0.record.value != nil && newest[$0.record.key] == $0.record.offset }
        }
        if let missing = expected.first(where: { !found.contains($0) }) { return "is at \(end), but lacks \(missing)" }
        found.subtract(expected)
        guard forkCount == 0, let extra = rows.first(where: { found.contains($0) }) else { return nil }
        return "is at \(end), and must not have \(extra)"
    }
}
