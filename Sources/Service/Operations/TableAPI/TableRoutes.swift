package import API
import Core
import Metadata
import Tables

/// `/apus/v1/tables`: the lag and the size of the tables whose topics the caller may describe.
package struct TableRoutes: Sendable {
    /// Nil without an object store.
    private let monitor: TableMonitor?

    package init(_ monitor: TableMonitor?) { self.monitor = monitor }

    package var all: [Route] { [self.list, self.describe] }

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
                let statuses: [TableStatus] = await self.monitor?.statuses(of: page.items) ?? []
                return page.with(statuses)
            }
        }
    }

    private var describe: Route {
        Route(.get, "/apus/v1/tables/{topic}", id: "getTable", tag: "Tables", "Describe the table of a topic.") { r in
            let name = r.path("topic", .topic)
            return r.returns(Self.table) { call in
                let topic = try call.topic(named: call[name])
                guard let monitor = self.monitor, monitor.topics.contains(where: { $0.id == topic.id }),
                    let status = await monitor.statuses(of: [topic]).first
                else { throw APIError.notFound("topic '\(topic.name)' has no table; set its config apus.table=append") }
                return status
            }
        }
    }
}
