import Broker
import Core
import Log
import Metadata
import Replicas
import Schemas
import Serving
import Synchronization
import System
import Tables
import Wire

/// Reads the new records of a table's partitions, puts their files and proposes them.
///
/// A partition that cannot be read does not stop the others.
final class TranslationRound: @unchecked Sendable {
    // Unchecked: `TableJob` runs one step at a time, and only steps access the mutable state.

    /// A mirror copies schemas later than records. When one is missing, all records that the log has then wait together.
    final class SchemaWait: Sendable {
        let state = Mutex<(until: Instant, ends: [PartitionIndex: Offset])?>(nil)
    }

    /// What a round finds at its start.
    private struct Plan: Sendable {
        var cursors: [PartitionCursor] = []
        var replicas: [PartitionIndex: Partition] = [:]
        var cause: String?
        var isMirror = false
        /// The round reads only records whose `SchemaWait` is over.
        var hasWaited = false
    }

    private let job: TableJob
    private let plan: Plan
    private let schemaWait: SchemaWait
    private let generation: Int64
    private let schemas: TopicSchemas
    private let output: OutputFiles
    private let rows: RoundRows
    private var columns: TableColumns
    private var cause: String?
    private var index = 0
    private var readBytes = 0
    /// Whether a limit has left records to the next round.
    private var hasMore = false

    /// Ends a round over records that make no rows, such as aborted ones.
    private static let readBytesMax = 512 << 20
    /// Twice the longest pause between two copies of a mirror's schemas.
    private static let schemaWaitTime = Interval.seconds(60)

    static func start(_ job: TableJob, schemaWait: SchemaWait) {
        job.services.tables.state(of: job.table.id) { result in
            job.services.loop.execute {
                switch result {
                case .failure(let refusal): job.fail(refusal)
                case .success(let state):
                    let plan = Self.makePlan(job, from: state, schemaWait)
                    guard !plan.cursors.isEmpty || plan.hasWaited else {
                        return job.end(plan.cause == nil ? .done : .failed, cause: plan.cause)
                    }
                    let truncated: [PartitionCursor] = plan.cursors.filter { $0.cut != nil }
                    guard truncated.isEmpty else { return RowRemoval.start(job, cursors: truncated) }
                    job.run { try TranslationRound(job, plan, state, schemaWait).read() }
                }
            }
        }
    }

    private static func makePlan(_ job: TableJob, from state: TableState, _ schemaWait: SchemaWait) -> Plan {
        var plan = Plan()
        var waited: [PartitionIndex: Offset]?
        if let wait = schemaWait.state.withLock({ $0 }), wait.until <= job.now { waited = wait.ends }
        plan.hasWaited = waited != nil
        // With a backlog, a round ends early. So each partition must be the first at times.
        var random = SeededRandom(seed: ~job.seed)
        for id in job.table.ids.shuffled(using: &random) {
            let start = state.positions[id.partition]
            func comparable(_ epoch: LeaderEpoch, under leaderEpoch: LeaderEpoch) -> LeaderEpoch {
                min(epoch, start?.comparableEpochMax(plans: job.table.plans, leaderEpoch: leaderEpoch) ?? epoch)
            }
            guard let replica = job.services.tier.services.replicas[id], let source = replica.tableSource,
                source.leaderEpoch >= comparable(start?.epoch ?? .unknown, under: source.leaderEpoch)
            else {
                plan.cause = "partition \(id.partition) is not ready on its leader"
                continue
            }
            var ends: [LeaderEpoch: TablePosition] = [:]
            for epoch in start?.epochs ?? [] {
                // A log without records of the newest epochs ends with its last one.
                let last = source.epochs.epoch(of: source.offsets.upperBound) ?? epoch
                let wanted = comparable(min(epoch, last), under: source.leaderEpoch)
                let end = source.epochs.end(of: wanted, logEndOffset: source.offsets.upperBound)
                if end.endOffset >= 0 { ends[epoch] = TablePosition(offset: end.endOffset, epoch: end.epoch) }
            }
            var endOffset = source.stableOffset
            if let waited { endOffset = min(endOffset, waited[id.partition] ?? 0) }
            var log = PartitionCursor.Log(leaderEpoch: source.leaderEpoch, offsets: source.offsets, epochEnds: ends)
            log.isMirror = source.isMirror
            log.plans = job.table.plans
            log.isCloud = job.table.isCloud
            log.compactedEnd = source.compactedEnd
            // The replica and the job learn of a new config at different times.
            log.hold = min(source.hold, job.table.config.hold ?? source.hold)
            log.holdChange = job.table.config.holdChange
            log.time = job.services.loop.clock.wall
            log.stableEnd = source.stableOffset
            let lastEpoch: LeaderEpoch? = source.epochs.epoch(of: source.highWatermark - 1)
            log.highWatermark = TablePosition(offset: source.highWatermark, epoch: lastEpoch ?? .unknown)
            log.allowsCuts = job.table.allowsCuts
            log.isKeyed = job.table.config.isKeyed
            var cursor = PartitionCursor(id.partition, from: start, to: endOffset, in: log)
            if let cut = cursor.cut {
                log.abortedStart = replica.startOfAbortedTransactions(spanning: cut.offset)
                cursor = PartitionCursor(id.partition, from: start, to: endOffset, in: log)
            }
            guard !cursor.isAtEnd || cursor.range != nil else { continue }
            plan.cursors.append(cursor)
            plan.replicas[id.partition] = replica
            if source.isMirror { plan.isMirror = true }
        }
        return plan
    }

    private init(_ job: TableJob, _ plan: Plan, _ state: TableState, _ schemaWait: SchemaWait) throws {
        let (table, services) = (job.table, job.services)
        let schemas = TopicSchemas(
            topic: table.name, usesLatest: table.config.values == .latest, registry: services.registry.copy,
            catalog: services.catalog
        ) { services.access.isWriter($0, of: table.name) }
        schemas.isOpenToWriters = { services.access.writers(of: table.name, mayDescribe: $0) }
        schemas.hasGroupWriter = { services.access.hasGroupWriter(table.name, and: $0) }
        schemas.seesTopic = { services.access.isVisible(table.name, to: $0) }
        if !table.hasRegistry { schemas.isCurrent = true }
        schemas.awaitsCopies = table.hasRegistry && plan.isMirror && !plan.hasWaited
        let output = OutputFiles(table: table.id.uuid, generation: state.generation, seed: job.seed)
        let translator = try Self.translator(state.columns, table, schemas)
        self.rows = RoundRows(
            plan.cursors, translator: translator, spec: state.spec,
            hash: table.config.isKeyed ? services.keys.hash : nil, output: output, partitionCount: table.partitionCount)
        self.job = job
        self.plan = plan
        self.schemaWait = schemaWait
        self.generation = state.generation
        self.schemas = schemas
        self.output = output
        self.columns = state.columns
        self.cause = plan.cause
    }

    private static func translator(_ columns: TableColumns, _ table: TableJob.Table, _ schemas: TopicSchemas) throws
        -> RowTranslator
    {
        let mode: RowTranslator.Mode =
            switch table.config.mode {
            case .off, .append: .append
            case .upsert: .upsert
            case .debezium: .debezium
            }
        let values: RowTranslator.Values =
            switch table.config.values {
            case .registry: .registry
            case .latest: .latest
            case .bytes: .bytes
            }
        return try RowTranslator(
            columns: columns, mode: mode, values: values, bytesMax: RoundRows.groupBytesMax,
            hasOnePartition: table.partitionCount == 1, placeholder: table.config.placeholder,
            lookup: { schemas.find($0) })
    }

    // MARK: - Reading

    private func read() throws {
        while self.index < self.rows.cursors.count, self.rows.cursors[self.index].isAtEnd { self.index += 1 }
        guard self.index < self.rows.cursors.count else { return try self.finish() }
        let cursor = self.rows.cursors[self.index]
        guard self.readBytes < Self.readBytesMax, let replica = self.plan.replicas[cursor.partition] else {
            self.hasMore = true
            return try self.finish()
        }
        let offset: Offset = cursor.offset
        LogChunk.Read(replica, from: offset, in: cursor.leaderEpoch, self.job.services).start { outcome in
            self.job.run {
                switch outcome {
                case .chunk(let chunk):
                    self.readBytes += chunk.bytes.count
                    try self.take(chunk, from: offset)
                case .refused(let code): try self.leavePartition("\(self.place) cannot be read: \(code)")
                case .timedOut:
                    self.cause = "the disk or the object store does not deliver \(self.place)"
                    try self.finish()
                }
            }
        }
    }

    private var place: String {
        let cursor = self.rows.cursors[self.index]
        return "offset \(cursor.offset) of partition \(cursor.partition)"
    }

    private func leavePartition(_ cause: String?) throws {
        self.cause = cause ?? self.cause
        self.index += 1
        try self.read()
    }

    private func take(_ chunk: LogChunk, from start: Offset) throws {
        let again: TableJob.Step = { try self.take(chunk, from: start) }
        switch try self.rows.take(chunk, at: self.index) {
        case .end:
            // Without a batch, the rest is a gap that compaction has left.
            if self.rows.cursors[self.index].offset > start { try self.read() } else { try self.leavePartition(nil) }
        case .full:
            self.hasMore = true
            try self.finish()
        case .damaged:
            try self.leavePartition("the batch at \(self.place) is damaged; move the leadership to another replica")
        case .needsSchema: try self.refreshSchemas(then: again)
        case .needsColumns(let shape):
            self.job.services.tables.state(of: self.job.table.id, adding: [shape]) { result in
                self.job.run {
                    let state = try result.get()
                    guard state.columns != self.columns else {
                        return try self.leavePartition("the coordinator has added no columns for \(self.place)")
                    }
                    self.columns = state.columns
                    try self.rows.use(
                        Self.translator(state.columns, self.job.table, self.schemas), spec: state.spec)
                    try again()
                }
            }
        }
    }

    private func refreshSchemas(then next: @escaping TableJob.Step) throws {
        let registry = self.job.services.registry
        guard registry.isEnabled else {
            return try self.leavePartition("a leader of the topic lacks apus.schema.registry.enable=true")
        }
        guard !self.schemas.awaitsLatest else {
            return try self.leavePartition(
                "the subject \(self.job.table.name)-value has no schema; register one, or remove apus.table.values=latest"
            )
        }
        guard !self.schemas.isCurrent else {
            let until = self.job.now + Self.schemaWaitTime
            let ends = Dictionary(uniqueKeysWithValues: self.plan.cursors.map { ($0.partition, $0.endOffset) })
            self.schemaWait.state.withLock { wait in
                if wait == nil { wait = (until, ends) }
            }
            return try self.leavePartition("the mirror has not copied the schema of \(self.place) yet")
        }
        registry.current { result in
            self.job.run {
                guard case .success(let current) = result else {
                    self.cause = "the schema registry does not respond: \(registry.absence)"
                    return try self.finish()
                }
                self.schemas.registry = current
                self.schemas.isCurrent = true
                try next()
            }
        }
    }

    // MARK: - Committing

    private func finish() throws {
        let wasAtEnd = self.rows.cursors.count(where: \.isAtEnd)
        try self.rows.flush()
        if self.rows.cursors.count(where: \.isAtEnd) < wasAtEnd { self.hasMore = true }
        self.job.services.readBytes.increment(by: self.readBytes)
        let files = self.output.take()
        let round = TableProposal(
            generation: self.generation, ranges: self.rows.ranges, added: files.map(\.file))
        guard !round.ranges.isEmpty else {
            precondition(files.isEmpty, "each row has moved a cursor")
            return self.end()
        }
        self.job.put(files) {
            if self.rows.changes.isEmpty { self.propose(round) } else { self.deleteReplacedRows(of: round) }
        }
    }

    private func deleteReplacedRows(of round: TableProposal) {
        self.job.services.tables.state(of: self.job.table.id, filesOf: self.rows.changes.keys.sorted()) { result in
            self.job.run {
                let state = try result.get()
                let deletion = RowDeletion(
                    round, changes: self.rows.changes, state: state, output: self.output, job: self.job
                ) { proposal in
                    if proposal.ranges.count < round.ranges.count { self.hasMore = true }
                    self.propose(proposal)
                }
                try deletion.proceed()
            }
        }
    }

    private func propose(_ proposal: TableProposal) {
        self.job.propose(proposal) {
            self.job.services.errorRows.increment(by: self.rows.errorCount)
            self.job.services.records.increment(by: self.rows.recordCount)
            for range in proposal.ranges where range.skippedCount > 0 || range.divergedCount > 0 {
                self.job.services.tier.services.log.warn(
                    "a table differs from its topic: it skips deleted, compacted or invalid records, or cannot undo records that the log has lost",
                    [
                        "partition": LogValue(TopicPartition(topic: self.job.table.name, partition: range.partition)),
                        "position": LogValue(range.start?.offset ?? Offset.unknown),
                        "skipped": LogValue(range.skippedCount), "lost": LogValue(range.divergedCount),
                    ])
            }
            for range in proposal.ranges where range.doubtedCount > 0 {
                self.job.services.tier.services.log.warn(
                    "a table may differ from its topic: a second recovery or restore may have brought other records",
                    [
                        "partition": LogValue(TopicPartition(topic: self.job.table.name, partition: range.partition)),
                        "position": LogValue(range.start?.offset ?? Offset.unknown),
                        "records": LogValue(range.doubtedCount),
                    ])
            }
            self.end()
        }
    }

    private func end() {
        if self.plan.hasWaited, !self.hasMore {
            self.schemaWait.state.withLock { $0 = nil }
            self.hasMore = true
        }
        self.job.end(self.hasMore ? .more : self.cause == nil ? .done : .failed, cause: self.cause)
    }
}
