package import API
import Administration
import Client
import Core
import Metadata
import System
import TableService
import Tables

/// `/apus/v1/tables`: the state, some rows and the rebuild of the tables whose topics the caller may describe.
package struct TableRoutes: Sendable {
    /// Nil without an object store.
    private let monitor: TableMonitor?
    /// A sample can take about 200 MiB, so a broker reads one at a time.
    private let sampling = KeyedTurns<Int>(runningMax: 1)

    package init(_ monitor: TableMonitor?) { self.monitor = monitor }

    package var all: [Route] { [self.list, self.describe, self.rows, self.rebuild] }

    private static let table = Output<TableStatus>.object("Table") { o in
        let text = Output<String>.string
        let number = Output<Int64>.int64
        let count = Output<Int>.int
        o.field("topic", text) { $0.topic }
        o.field("name", text, "The name in the catalog at /iceberg.") {
            "\(IcebergCatalog.namespace).\(TableConfig.tableName(ofTopic: $0.topic))"
        }
        o.field("mode", Output<String>.oneOf(["off", "append", "upsert", "debezium"])) { $0.config.mode.rawValue }
        o.field("state", Output<TableStatus.State>.cases(), "It is behind if its lag exceeds twice apus.table.lag.ms.")
        { $0.state }
        o.field("cause", text.orNull, "Why the table waits.") { $0.cause }
        o.field("remark", text.orNull, "A part of its config that has no effect, or why its rows may be wrong.") {
            $0.remark
        }
        o.field("lag_records", number.orNull, "Null if the table is off, or a leader has not reported.") {
            $0.lagRecords
        }
        o.field("lag_seconds", Output<Interval>.duration.orNull) { $0.lag }
        o.field("rows", number) { $0.summary?.rowCount ?? 0 }
        o.field("bytes", number) { $0.summary?.byteCount ?? 0 }
        o.field("files", count) { $0.summary?.fileCount ?? 0 }
        o.field("snapshots", count) { $0.summary?.snapshotCount ?? 0 }
        o.field(
            "committed_at", Output<Timestamp>.time.orNull, "Null if this broker knows no commit. The sizes are then 0."
        ) {
            $0.summary?.committedAt
        }
        o.field("location", text.orNull, "Its folder in the object store.") { status in
            status.summary.map { TableKey.folder(of: $0.topic.uuid) }
        }
        o.field("skipped_records", number, "Offsets that were deleted too early, or could not be applied.") {
            $0.summary?.skippedCount ?? 0
        }
        o.field("diverged_records", number, "Lost offsets of the topic that the table cannot undo.") {
            $0.summary?.divergedCount ?? 0
        }
        o.field("error_rows", number, "Rows with _kafka_error. Replaced ones may count until a merge.") {
            $0.summary?.errorCount ?? 0
        }
        o.field("first_error", text.orNull, "Null without such rows, or without Read on the topic.") {
            $0.isReadable && $0.summary?.errorCount != 0 ? $0.summary?.firstError : nil
        }
    }

    private static let sample = Output<TableSample>.object("TableSample") { o in
        let text = Output<String>.string
        let column = Output<ColumnField>.object("TableColumn") { c in
            c.field("name", text) { $0.name }
            c.field("type", text) { TableSchema.name(of: $0.type) }
        }
        o.field("columns", column.list) { $0.fields }
        o.field("rows", text.orNull.list.list, "Up to ten, with the start of each column's value.") { $0.rows }
    }

    private var list: Route {
        Route(.get, "/apus/v1/tables", id: "listTables", tag: "Tables", "List the Iceberg tables of topics.") { r in
            let search = r.search()
            let paging = r.paging()
            return r.returns(Self.table.page("TablePage")) { call in
                let all: [TopicImage] = self.monitor?.topics ?? []
                let visible: [TopicImage] = all.filter {
                    call[search].matches($0.name) && call.allows(.describe, on: .topic, $0.name)
                }
                let page = paging.page(of: visible, call)
                let statuses: [TableStatus] = await self.statuses(of: page.items, for: call)
                return page.with(statuses)
            }
        }
    }

    private var describe: Route {
        Route(.get, "/apus/v1/tables/{topic}", id: "getTable", tag: "Tables", "Describe the table of a topic.") { r in
            let name = r.path("topic", .topic)
            return r.returns(Self.table) { call in
                let topic = try call.topic(named: call[name])
                _ = try self.requireMonitor(of: topic)
                return await self.statuses(of: [topic], for: call)[0]
            }
        }
    }

    private var rows: Route {
        Route(.get, "/apus/v1/tables/{topic}/rows", id: "sampleTable", tag: "Tables", "Read a few rows.") { r in
            let name = r.path("topic", .topic)
            return r.returns(Self.sample) { call in
                try call.require(.read, on: .topic, call[name])
                let topic = try call.topic(named: call[name])
                return try await self.sampling.run(for: 0) { try await self.readSample(of: topic, call) }
            }
        }
    }

    private var rebuild: Route {
        Route(.post, "/apus/v1/tables/{topic}/rebuild", id: "rebuildTable", tag: "Tables", "Rebuild a table.") { r in
            let name = r.path("topic", .topic)
            let force = r.field("force", .bool, default: false, "Also if the table would lose rows.")
            r.authorize { try $0.require(.alterConfigs, on: .topic, $0[name]) }
            return r.returnsNothing { call in
                let topic = try call.topic(named: call[name])
                try await call.audit("topic:\(topic.name)") {
                    try await self.beginRebuild(of: topic, isForced: call[force], call)
                }
            }
        }
    }

    /// Throws 404 unless the topic has a table.
    private func requireMonitor(of topic: TopicImage) throws(APIError) -> TableMonitor {
        if let monitor = self.monitor, monitor.topics.contains(where: { $0.id == topic.id }) { return monitor }
        throw APIError.notFound("topic '\(topic.name)' has no table; set its config apus.table=append")
    }

    private func statuses(of topics: [TopicImage], for call: Call) async -> [TableStatus] {
        var statuses: [TableStatus] = await self.monitor?.statuses(of: topics) ?? []
        for index in statuses.indices {
            statuses[index].isReadable = call.allows(.read, on: .topic, statuses[index].topic)
        }
        return statuses
    }

    private func readSample(of topic: TopicImage, _ call: Call) async throws -> TableSample {
        let monitor = try self.requireMonitor(of: topic)
        guard case .merge(let newest?) = try await monitor.call(.sample, about: topic) else {
            throw APIError.unavailable("the table is not loaded; 'apus tables describe' shows why it waits")
        }
        let loop: EventLoop = call.admin.cluster.loop
        var sample = TableSample(fields: newest.columns.fields)
        for file in newest.files where file.key.kind == .rows && !sample.isFull {
            let bytes = try await monitor.read(file.key, on: loop)
            var deletes: ByteSlice?
            if let key = newest.files.first(where: { $0.referencedFile == file.key })?.key {
                deletes = try await monitor.read(key, on: loop)
            }
            sample = try await call.compute { [sample, deletes] in
                try sample.adding(bytes, of: file, deletes: deletes)
            }
        }
        return sample
    }

    /// The new table is committed when this returns, and survives a power loss of all brokers.
    private func beginRebuild(of topic: TopicImage, isForced: Bool, _ call: Call) async throws {
        let monitor = try self.requireMonitor(of: topic)
        let config = call.node.image.tableConfig(ofTopic: topic.name)
        guard config.isOn else { throw APIError.conflict("the table is off; set apus.table to its mode first") }
        // A coordinator of an earlier release would delete the files of the former table.
        guard call.node.image.isUpgraded else { throw APIError.conflict("upgrade all nodes before a rebuild") }
        // It is read before the logs, so that it is beyond their ends only after a loss.
        let summary: TableSummary? = monitor.tables.summaries[topic.id]
        let partitions = topic.partitionIndexes.map { TopicPartition(topic: topic.name, partition: $0) }
        let logs = try await call.admin.planReset(of: partitions, to: .earliest, committed: [:])
        guard logs.count == partitions.count else { throw APIError.unavailable("a partition has no leader") }
        var ends: [PartitionIndex: TablePosition] = [:]
        for log in logs { ends[log.partition.partition] = TablePosition(offset: log.end, epoch: .unknown) }
        let acceptsLoss: Bool = isForced || (summary?.rowCount == 0 && summary?.rebuiltKey == nil)
        if !acceptsLoss {
            let policy: String? = try await call.admin.setting("cleanup.policy", of: [topic.name])[topic.name]
            // Debezium leaves unchanged values out, so only an older record may have had them.
            let lacksVersions: Bool = config.mode != .upsert && policy?.contains("compact") == true
            let lacksRecords: Bool = lacksVersions || logs.contains { $0.new > 0 }
            guard !lacksRecords, summary?.outlivesLogs(endingAt: ends) == false else {
                throw APIError.conflict(
                    "the topic may lack the records of some rows or values, and a rebuild loses those for good; "
                        + "confirm that with --yes, or with force in the API")
            }
        }
        _ = try await monitor.call(.rebuild(ends: ends, acceptsLoss: acceptsLoss), about: topic)
        // A broker learns of commits within a second. Until then, it would show the former table as current.
        for _ in 0..<40 where monitor.tables.summaries[topic.id]?.newest.generation == summary?.newest.generation {
            try await call.admin.cluster.sleep(for: Interval.milliseconds(50))
        }
    }
}
