import Core
import Metadata

/// Makes a database of AWS Glue name the current metadata file of each table. No commit waits for it.
///
/// Each pass lists the database and corrects what differs, so a new coordinator needs no record of earlier passes.
///
/// Transitions: resting -> listing (each page) -> writing (each table) -> resting. A failed listing ends the pass.
struct GluePublisher: Sendable {
    private var phase = Phase.resting(until: Instant(nanoseconds: Int64.min))
    private var problems: [TopicID: String] = [:]

    private static let topicParameter = "apus.topic-id"
    private static let pauseMax = Interval.seconds(10)
    /// Ends a listing whose server never stops paging.
    private static let pageCountMax = 1000

    private typealias Write = (topic: TopicID, request: TableEffect)

    private enum Phase {
        case resting(until: Instant)
        /// With the tables so far, by name.
        case listing([String: Entry], pageCount: Int)
        case writing(TopicID, rest: ArraySlice<Write>)
    }

    /// A table in Glue.
    private struct Entry {
        /// Nil if this cluster has not published it. Such a table is never changed.
        var topic: TopicID?
        var metadataURL: String
        var version: JSONValue
    }

    func problem(of topic: TopicID) -> String? {
        self.problems[topic].map { "AWS Glue does not get the table's commits, because \($0)" }
    }

    mutating func tick(_ context: TableContext) -> [TableEffect] {
        guard !context.glueDatabase.isEmpty, case .resting(let due) = self.phase, due <= context.now else { return [] }
        self.phase = .listing([:], pageCount: 0)
        return [Self.request("GetTables", [:], context)]
    }

    mutating func responded(
        _ body: ByteSlice, failure: String?, keepers: [TopicID: TableKeeper], _ context: TableContext
    ) -> [TableEffect] {
        switch self.phase {
        case .resting: preconditionFailure("no request was sent")
        case .listing(var entries, let pageCount):
            guard failure == nil, pageCount < Self.pageCountMax, let page = JSONValue(body.array) else {
                let cause = failure ?? "its list of tables cannot be read; use a database without other tables"
                self.problems = keepers.mapValues { _ in cause }
                return self.proceed(with: [], context)
            }
            let tables: [JSONValue] = page["TableList"]?.array ?? []
            for table in tables { entries[table["Name"]?.string ?? ""] = Self.entry(table, context) }
            if let token = page["NextToken"]?.string, !token.isEmpty {
                self.phase = .listing(entries, pageCount: pageCount + 1)
                return [Self.request("GetTables", ["NextToken": JSONValue.string(token)], context)]
            }
            let writes: [Write] = self.plan(entries, keepers, context)
            return self.proceed(with: writes[...], context)
        case .writing(let topic, let rest):
            var effects: [TableEffect] = self.proceed(with: rest, context)
            if let failure, failure != self.problems[topic] {
                effects.append(.warn(topic, "cannot change the table in AWS Glue, because \(failure)"))
            }
            self.problems[topic] = failure
            return effects
        }
    }

    private mutating func proceed(with writes: ArraySlice<Write>, _ context: TableContext) -> [TableEffect] {
        guard let next = writes.first else {
            // A replaced metadata file stays only for the delete delay.
            let pause: Interval = min(Self.pauseMax, Interval(nanoseconds: context.deleteDelay.nanoseconds / 10))
            self.phase = .resting(until: context.now + pause)
            return []
        }
        self.phase = .writing(next.topic, rest: writes.dropFirst())
        return [next.request]
    }

    private mutating func plan(_ listed: [String: Entry], _ keepers: [TopicID: TableKeeper], _ context: TableContext)
        -> [Write]
    {
        var names: [TopicID: String] = [:]
        for id in keepers.keys {
            names[id] = context.image.topic(id: id).map { TableConfig.tableName(ofTopic: $0.name).lowercased() }
        }
        var entries = listed
        var writes: [Write] = []
        var problems: [TopicID: String] = [:]
        for name in listed.keys.sorted() {
            guard let id = listed[name]?.topic, names[id] != name else { continue }
            entries[name] = nil
            writes.append((id, Self.request("DeleteTable", ["Name": JSONValue.string(name)], context)))
        }
        for id in names.keys.sorted() {
            guard let name = names[id], let content = keepers[id]?.content else { continue }
            // Glue keeps naming the former table, whose files stay until the new one has caught up.
            guard content.ledger.rebuild == nil else { continue }
            if content.metadata.location != context.location {
                problems[id] = "the table was created in another store; run 'apus tables rebuild'"
            } else if let entry = entries[name], entry.topic != id {
                problems[id] = "it has another table named '\(name)'; delete that one, or use another database"
            } else if entries[name]?.metadataURL != context.location.url(of: content.key) {
                writes.append((id, Self.request(publishing: content, of: id, as: name, over: entries[name], context)))
            }
        }
        // A problem lasts until its write succeeds.
        for write in writes { problems[write.topic] = self.problems[write.topic] }
        self.problems = problems
        return writes
    }

    // MARK: - Glue's JSON

    private static func entry(_ table: JSONValue, _ context: TableContext) -> Entry {
        let url: String = table["Parameters"]?["metadata_location"]?.string ?? ""
        let text: String = table["Parameters"]?[Self.topicParameter]?.string ?? ""
        let isOwn: Bool = url.hasPrefix(context.location.description + TableKey.root)
        let topic: TopicID? = KafkaUUID(hyphenated: text).map { TopicID($0) }
        return Entry(topic: isOwn ? topic : nil, metadataURL: url, version: table["VersionId"] ?? JSONValue.null)
    }

    private static func request(_ action: String, _ pairs: KeyValuePairs<String, JSONValue>, _ context: TableContext)
        -> TableEffect
    {
        var members: [JSONValue.Member] = pairs.map { JSONValue.Member(name: $0.key, value: $0.value) }
        members.append(JSONValue.Member(name: "DatabaseName", value: JSONValue.string(context.glueDatabase)))
        return TableEffect.callGlue(action: action, body: JSONValue.object(members))
    }

    /// Glue refuses an update if the table has changed since the listing. Without `SkipArchive`, it would keep every
    /// version until it reaches a quota.
    private static func request(
        publishing content: TableContent, of topic: TopicID, as name: String, over entry: Entry?,
        _ context: TableContext
    ) -> TableEffect {
        let columns: [JSONValue] = content.metadata.schema.fields.map { field -> JSONValue in
            JSONValue.object(["Name": .string(field.name), "Type": .string(Self.hiveName(of: field.type))])
        }
        let storage = JSONValue.object(["Location": .string(content.metadata.url), "Columns": .array(columns)])
        let parameters = JSONValue.object([
            "table_type": .string("ICEBERG"), "metadata_location": .string(context.location.url(of: content.key)),
            Self.topicParameter: .string(topic.uuid.hyphenated),
        ])
        let table = JSONValue.object([
            "Name": .string(name), "TableType": .string("EXTERNAL_TABLE"), "Parameters": parameters,
            "StorageDescriptor": storage,
        ])
        guard let entry else { return Self.request("CreateTable", ["TableInput": table], context) }
        return Self.request(
            "UpdateTable", ["TableInput": table, "VersionId": entry.version, "SkipArchive": .boolean(true)], context)
    }

    /// Athena needs columns in Glue, although its queries use the types of the metadata file.
    private static func hiveName(of type: ColumnType) -> String {
        switch type {
        case .boolean, .int, .float, .double, .date, .string: return TableSchema.json(of: type).string ?? ""
        case .long: return "bigint"
        case .time: return "string"
        case .timestamp, .timestamptz: return "timestamp"
        case .binary, .fixed: return "binary"
        case .decimal(let precision, let scale): return "decimal(\(precision),\(scale))"
        case .list(let element): return "array<\(Self.hiveName(of: element.type))>"
        case .map(let key, let value): return "map<\(Self.hiveName(of: key.type)),\(Self.hiveName(of: value.type))>"
        case .structure(let fields):
            let parts: [String] = fields.map { "\($0.name):\(Self.hiveName(of: $0.type))" }
            return "struct<\(parts.joined(separator: ","))>"
        }
    }
}
