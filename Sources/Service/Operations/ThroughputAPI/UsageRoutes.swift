package import API
import Core
import Metadata
import Replication
import Serving
import Synchronization

/// `/apus/v1/usage`
package struct UsageRoutes: Sendable {
    private let inspector: InspectorService?

    private struct Statement: Sendable {
        var period: Range<Timestamp>
        var sheet: UsageSheet
        var seesCluster: Bool
    }

    private static let day = 24 * LedgerEntry.hourLength
    /// As long as the history is kept.
    private static let dayCountMax: Int64 = 100
    /// About 20 MB of JSON.
    private static let rowCountMax = 100_000

    /// - Parameter inspector: nil if inspection is off.
    package init(_ inspector: InspectorService?) { self.inspector = inspector }

    package var all: [Route] {
        [
            Route(.get, "/apus/v1/usage", id: "getUsage", tag: "Throughput", "Show usage by time, account and topic.") {
                r in
                let read = self.query(&r)
                return r.returns(Self.statement, read)
            },
            Route(.get, "/apus/v1/usage.csv", id: "getUsageAsCSV", tag: "Throughput", "Export usage.") { r in
                let read = self.query(&r)
                return r.returnsDocument("text/csv") { call in
                    Array(UsageSheet.csv(of: try await read(call).sheet.rows) { UTCTime($0).description }.utf8)
                }
            },
        ]
    }

    /// Declares the parameters, and returns what reads the usage for them.
    private func query(_ r: inout RouteDeclaration) -> @Sendable (Call) async throws -> Statement {
        let from = r.query("from", optional: .time, "Rounded down to the hour; default: 23 hours before the last one.")
        let to = r.query("to", optional: .time, "Exclusive, rounded up to the hour; default: now.")
        let columns = r.query(
            "by", Input<UsageSheet.Column>.cases().list(1...4), default: [.hour, .account, .topic],
            "What the rows are split by.")
        let account = r.query("account", optional: .text(1...1024), "Only this user and its sub-accounts.")
        let topic = r.query("topic", optional: .topic)
        return { call in
            let period = try Self.period(from: call[from], to: call[to], now: call.time)
            let seesCluster = call.allows(.describe, on: .cluster)
            let named = call[account].map { $0.hasPrefix("User:") ? String($0.dropFirst(5)) : $0 }
            let accounts = [named, seesCluster ? nil : call.caller.principal.name].compactMap(\.self)
            let sheet = try await self.sheet(Set(call[columns]), of: period, for: call) { user, name in
                accounts.allSatisfy { Self.belongs(user, to: $0) } && (call[topic] ?? name) == name
            }
            return Statement(period: period, sheet: sheet, seesCluster: seesCluster)
        }
    }

    private func sheet(
        _ columns: Set<UsageSheet.Column>, of period: Range<Timestamp>, for call: Call,
        includes: @escaping @Sendable (_ user: String?, _ topic: String?) -> Bool
    ) async throws -> UsageSheet {
        guard let inspector else {
            throw APIError.notFound("this broker does not meter; set apus.inspection.enable=true")
        }
        let state = Mutex(
            (reader: LedgerReader(), sheet: UsageSheet(columns: columns), isDescribable: [String: Bool]()))
        @Sendable func add(_ next: (inout LedgerReader) -> [LedgerEntry]) {
            state.withLock { state in
                for entry in next(&state.reader) where state.sheet.rowCount <= Self.rowCountMax {
                    if case .usage(_, let name?, _) = entry.content, state.isDescribable[name] == nil {
                        state.isDescribable[name] = call.allows(.describe, on: .topic, name)
                    }
                    state.sheet.add(entry, includes: includes) { [known = state.isDescribable] in known[$0] == true }
                }
            }
        }
        try await inspector.readLedgers(period) { entry in add { $0.read(entry) } }
        add { $0.rest }
        let sheet = state.withLock { $0.sheet }
        guard sheet.rowCount <= Self.rowCountMax else {
            throw APIError.invalid(
                "gives more than \(Self.rowCountMax) rows; split by less, or choose a shorter time", field: "by")
        }
        return sheet
    }

    private static func period(from: Timestamp?, to: Timestamp?, now: Timestamp) throws(APIError) -> Range<Timestamp> {
        let (hour, latest) = (LedgerEntry.hourLength, now.rawValue + 1)
        let end = (min(max(to?.rawValue ?? latest, 1), latest) + hour - 1) / hour * hour
        let start = max(from?.rawValue ?? end - Self.day, 0) / hour * hour
        guard start < end else {
            throw .invalid("must be in the past, and before the end, which is exclusive", field: "from")
        }
        guard end - start <= Self.dayCountMax * Self.day else {
            throw .invalid("must be at most \(Self.dayCountMax) days before `to`", field: "from")
        }
        return Timestamp(start)..<Timestamp(end)
    }

    /// `acme.reports` belongs to `acme`.
    private static func belongs(_ user: String?, to account: String) -> Bool {
        user.map { "\($0).".utf8.starts(with: "\(account).".utf8) } ?? false
    }

    private static let statement = Output<Statement>.object("UsageStatement") { o in
        o.field("from", .time) { $0.period.lowerBound }
        o.field("to", .time) { $0.period.upperBound }
        o.field("total", Self.amounts) { $0.sheet.total }
        o.field("hours", Self.hour.list) { statement in statement.sheet.clusterHours.map { ($0, statement.seesCluster) }
        }
        o.field("data", Self.row.list) { $0.sheet.rows }
    }

    private static let amounts = Output<Usage>.object("UsageAmounts") { o in
        o.field("bytes_in", .int64, "Record batches that producers were acknowledged.") { $0.bytesIn }
        o.field("bytes_out", .int64, "Record batches that consumers were sent.") { $0.bytesOut }
        o.field("bytes_across_zones", .int64, "Sent to consumers and followers in other zones.") { $0.bytesAcrossZones }
        o.field("stored_byte_hours", .int64, "Of one replica, and of the topic's table.") { $0.storedByteHours }
    }

    private static let row = Output<UsageSheet.Row>.object("UsageRow") { o in
        o.field("start", .time.orNull, "Of the hour, or of the day in UTC.") { $0.subject.start }
        o.field("account", .string.orNull, "User:NAME, or (cluster) for replication and storage.") {
            $0.subject.account?.text
        }
        o.field("topic", .string.orNull, "(other) for topics that the caller may not describe.") { $0.subject.topic }
        o.include(Self.amounts) { $0.usage }
    }

    private static let hour = Output<(UsageSheet.Hour, Bool)>.object("UsageHour") { o in
        o.field("start", .time) { $0.0.start }
        o.field("complete", .bool, "False while the hour runs, and if a broker lost counts in it.") { $0.0.isComplete }
        o.field("elastic_bytes_in", .int64.orNull, "Null without Describe on the cluster.") {
            $1 ? $0.elasticBytesIn : nil
        }
        o.field("elastic_bytes_out", .int64.orNull) { $1 ? $0.elasticBytesOut : nil }
    }
}
