import Assembly
import Core
import Metadata
import TableService
import Tables

/// Compares the newest snapshot that any broker serves with the committed records of the table's topic.
///
/// The topic has `apus.table.values=bytes`. Nothing may remove its records but retention and compaction
/// while the table is on, so no row may be missing.
final class TableCheck {
    private let watch: ClusterWatch
    private let lostBatches: LostBatches?
    private let topic: String
    private let isKeyed: Bool
    private let store: ObservedStore
    private var topicID: TopicID?
    private var table: ObservedTable
    private var garbage: TableGarbage
    private var positions: [PartitionIndex: TablePosition] = [:]
    private var hasRequestedRebuild = false
    private var isRebuilding = false
    /// Whether the last comparison left out records that were never observed.
    private(set) var isBlind = false

    init(_ topic: String, isKeyed: Bool, watch: ClusterWatch, lostBatches: LostBatches? = nil) {
        guard let store = watch.store else { preconditionFailure("a table needs an object store") }
        self.watch = watch
        self.lostBatches = lostBatches
        self.topic = topic
        self.isKeyed = isKeyed
        self.store = store
        self.table = ObservedTable(store.objects)
        self.garbage = TableGarbage(store)
        watch.memory.tableTopics.insert(topic)
    }

    var invariant: Invariant { self.isKeyed ? .newestRows : .sameRows }

    /// Describes a file that the brokers have yet to delete; nil if there is none.
    var leftover: String? { self.garbage.complaint(isHeld: self.watch.isHeldInBin) }

    /// Describes committed records that the table has yet to reach; nil if there are none, or if it is frozen.
    var backlog: String? {
        let memory = self.watch.memory
        guard let topic = memory.metadata.topic(named: self.topic),
            memory.metadata.tableConfig(ofTopic: self.topic).isOn
        else { return nil }
        guard topic.id == self.topicID, self.table.metadata != nil else { return "\(self.topic) has no table yet" }
        if self.mayStop(topic.id) { return nil }
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            guard let last = memory.committed[id]?.batches.last else { continue }
            let position = self.positions[index]
            // A table that is ahead has not noticed a loss yet.
            if let position, position.offset == memory.claimedEnd(id), position.epoch >= last.epoch { continue }
            if self.mayHang(id, at: position?.offset ?? 0) { continue }
            return "the table of \(memory.name(id)) is at \(position?.offset.rawValue ?? 0) of \(memory.claimedEnd(id))"
        }
        return self.isRebuilding ? "the rebuild of \(self.topic) has not ended" : nil
    }

    /// Whether the topic has lost records, and its table waits for an operator to rebuild it.
    private func mayStop(_ topic: TopicID) -> Bool {
        guard self.watch.memory.forks.keys.contains(where: { $0.topicID == topic }) else { return false }
        let causes: [String] = self.watch.cluster.running.compactMap { $0.node?.tables?.progress[topic]?.cause }
        return causes.contains { $0.contains("'apus tables rebuild") }
    }

    /// Asks for a rebuild that loses no rows, as the route of a broker does. Has no effect after a loss of records.
    func rebuild(using random: inout SeededRandom) {
        let memory = self.watch.memory
        let services: [TableService] = self.watch.cluster.running.compactMap { $0.node?.tables }
        guard memory.forks.isEmpty, let topic = memory.metadata.topic(named: self.topic),
            let service = services.randomElement(using: &random)
        else { return }
        var ends: [PartitionIndex: TablePosition] = [:]
        for index in topic.partitionIndexes {
            let end: Offset = memory.claimedEnd(TopicIDPartition(topicID: topic.id, partition: index))
            ends[index] = TablePosition(offset: end, epoch: .unknown)
        }
        self.hasRequestedRebuild = true
        service.call(.rebuild(ends: ends, acceptsLoss: false), topic.id) { _ in }
    }

    /// Whether the table has reached a transaction whose state or marker an unclean election may have lost. It waits there like
    /// a `read_committed` consumer, until an operator aborts the transaction.
    private func mayHang(_ id: TopicIDPartition, at offset: Offset) -> Bool {
        (self.watch.memory.committed[id]?.openTransactions ?? [:]).contains { producer, start in
            start <= offset && self.lostBatches?.concern(transactionOf: producer, in: id) == true
        }
    }

    /// Looks at the table until the simulation ends.
    func begin() {
        self.watch.cluster.world.schedule(after: .milliseconds(100), .client, label: "a table is read") { [weak self] in
            self?.look()
            self?.begin()
        }
    }

    private func look() {
        let current = self.watch.memory.metadata.topic(named: self.topic)
        if current?.id != self.topicID {
            if let former = self.topicID { self.garbage.topicDeleted(former) }
            self.topicID = current?.id
            self.table = ObservedTable(self.store.objects)
            self.positions = [:]
            self.isBlind = false
        }
        guard let topic = current else { return }
        let served: [TableSummary] = self.watch.cluster.running.compactMap { $0.node?.tables?.summaries[topic.id] }
        let newest: TableSummary? = served.max { $0.newest < $1.newest }
        self.isRebuilding = newest?.rebuiltKey != nil
        do {
            if let newest, self.table.metadata.map({ $0 < newest.metadata }) ?? true {
                let former: [PartitionIndex: Offset] = self.table.offsets
                try self.table.read(newest.metadata)
                try self.checkProgress(since: former)
                // During a rebuild, the summary has the positions of the table that readers do not get yet.
                if !self.isRebuilding {
                    self.positions = newest.positions
                    try self.compare(newest, of: topic)
                }
            }
            try self.table.checkFiles()
            let id = TopicPartition(topic: InternalTopic.tables, partition: 0)
            let leader: NodeID? = self.watch.memory.metadata.partition(id)?.leader
            let time: Timestamp? = self.watch.cluster.running.first(where: { $0.id == leader })?.host?.wallClock
            if let newest, let time { self.garbage.look(at: newest, needed: self.table.needed, time: time) }
        } catch {
            self.watch.report(error as? Violation ?? Violation(.wholeTable, "the table of \(self.topic): \(error)"))
        }
    }

    /// A loss of records, also of `__apus_tables`, can take a table back too.
    private func checkProgress(since former: [PartitionIndex: Offset]) throws(Violation) {
        guard self.hasRequestedRebuild, self.watch.memory.forks.isEmpty else { return }
        for index in former.keys.sorted() {
            let before: Offset = former[index] ?? 0
            let offset: Offset = self.table.offsets[index] ?? 0
            guard offset < before else { continue }
            throw Violation(.keptTable, "the table of \(self.topic)-\(index) has gone back from \(before) to \(offset)")
        }
    }

    private func compare(_ summary: TableSummary, of topic: TopicImage) throws(Violation) {
        let memory = self.watch.memory
        self.isBlind = false
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            let position = summary.positions[index] ?? TablePosition(offset: 0, epoch: .unknown)
            let forks: [LogFork] = memory.forks[id] ?? []
            let place = "\(summary.metadata) of \(self.topic)-\(index) is at \(position.offset)"
            let end: Offset = forks.reduce(memory.claimedEnd(id)) { max($0, $1.end) }
            guard position.offset <= end else {
                throw Violation(self.invariant, "\(place), but the committed records end at \(end)")
            }
            // The table must have undone or reported a lost commit, or be bound to notice it in its next round.
            let basis: TablePosition = position.markers ?? position
            let excused: [Offset] = forks.compactMap { (fork: LogFork) -> Offset? in
                guard let start = fork.start else { return nil }
                let willNotice: Bool = basis.epoch < fork.epoch && basis.offset > start
                return willNotice || summary.divergedCount > 0 ? start : nil
            }
            // Rows of lost records may stay only if the log has nothing left of the records before them.
            let logStart: Offset = memory.claimedStarts[id] ?? Offset(0)
            let mayKeepRows: Bool = forks.contains { ($0.start ?? logStart) <= logStart }
            // After a cut, a keyed table lacks compacted keys until it has caught up, and must report expired ones.
            let expiredEnd: Offset = summary.lostAt == nil ? Offset(0) : logStart
            let isCaughtUp: Bool = position.offset == memory.claimedEnd(id)
            let readableStart: Offset = memory.mayCompact(id) && !isCaughtUp ? end : expiredEnd
            let comparison = RowComparison(
                end: position.offset, epoch: position.epoch, log: memory.committed[id] ?? BatchList(),
                claimedEnd: memory.claimedEnd(id), forks: forks, excusedStarts: excused,
                ledger: memory.ledgers[id] ?? RecordLedger())
            if comparison.isPartial { self.isBlind = true }
            let difference = comparison.difference(
                of: self.table.rows[index] ?? [], isKeyed: self.isKeyed,
                lostCount: mayKeepRows ? summary.divergedCount : 0,
                keysStart: forks.isEmpty ? Offset(0) : readableStart)
            if let difference { throw Violation(self.invariant, "\(place), and \(difference)") }
        }
        guard summary.lostAt != nil, !memory.forks.keys.contains(where: { $0.topicID == topic.id }) else { return }
        let counts = "\(summary.skippedCount) skipped and \(summary.divergedCount) lost records"
        throw Violation(self.invariant, "the table of \(self.topic) reports \(counts), but the topic has lost none")
    }
}
