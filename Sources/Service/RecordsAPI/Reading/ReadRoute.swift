import API
import Administration
import Client
import Core
import Metadata
import Schemas

/// `GET /apus/v1/records`: reads, tails and searches.
struct ReadRoute: Sendable {
    private let topic: Parameter<String>
    private let partitions: Parameter<[PartitionIndex]?>
    private let cursor: Parameter<ReadCursor?>
    private let isBackward: Parameter<Bool?>
    private let start: Parameter<ReadBounds.Start>
    private let offset, untilOffset: Parameter<Offset?>
    private let time, until: Parameter<Timestamp?>
    private let group, text, regex: Parameter<String?>
    private let key: Parameter<String?>
    private let valueTests, keyTests: Parameter<[String]>
    private let keyType, valueType: Parameter<PartType>
    private let columns: Parameter<[FieldPath]>
    private let style: Parameter<RecordStyle>
    private let searchStyle: Parameter<RecordStyle?>
    private let decoding: Parameter<DecodedPart.Form>
    private let parts: Parameter<[RecordFilter.Part]>
    private let isOrdered, ignoresCase, readsCommitted, isBase64: Parameter<Bool>
    private let limit, waitMs, truncation: Parameter<Int>

    private struct Outcome: Sendable {
        var records: [FoundRecord]
        var cursor: ReadCursor
        var stop: TopicRead.Stop
        /// Its claim keeps the matches charged to the account while the response is written.
        var scan: BatchScan
        var readers: [PartitionReader]
        var warning: String?

        /// Replaces the records by their first ones, and moves the cursor back to the others.
        mutating func keep(only first: [FoundRecord]) {
            let dropped = Dictionary(self.records.dropFirst(first.count).map { ($0.partition, $0) }) { first, _ in first
            }
            self.cursor.positions = self.cursor.positions.map { position in
                dropped[position.partition]?.position(isBackward: self.scan.isBackward) ?? position
            }
            if !dropped.isEmpty { self.stop = .bytes }
            self.records = first
        }
    }

    static func route(threads: SearchThreads, schemas: RegistryAccess) -> Route {
        Route(.get, "/apus/v1/records", id: "readRecords", tag: "Records", "Read, tail or search records.") { r in
            r.discussion = """
                To continue, repeat the request with the cursor of its response. A call scans at most about 64 MiB or \
                2 seconds, so it may return no record although done is false.
                """
            let route = ReadRoute(&r)
            return r.returns(Self.output) { try await route.read($0, threads, schemas) }
        }
    }

    private init(_ r: inout RouteDeclaration) {
        self.topic = r.query("topic", .topic)
        self.partitions = r.query(
            "partition", optional: .partition.list(1...ReadCursor.partitionsMax), "Default: all partitions.")
        self.cursor = r.query("cursor", optional: ReadCursor.input, "Sets the partitions, the order and the start.")
        self.isBackward = r.query("order", optional: .oneOf(["oldest": false, "newest": true]), "Default: oldest.")
        self.start = r.query("from", .cases(), default: .earliest, "The start of oldest first; default: earliest.")
        self.offset = r.query("offset", optional: .offset, "The first offset in each partition.")
        self.time = r.query("time", optional: .time, "Only records from this time on.")
        self.untilOffset = r.query("until_offset", optional: .offset, "Only records before this offset.")
        self.until = r.query("until", optional: .time, "Only records before this time.")
        self.isOrdered = r.query(
            "assume_ordered", .bool, default: false,
            "Ends a partition at its first record or transaction marker that is not before until. It saves a scan.")
        self.group = r.query("group", optional: .string, "Start at the committed offsets of this group.")
        self.text = r.query("text", optional: .text(1...1000), "Only records that contain this text.")
        self.regex = r.query("regex", optional: .text(1...1000), "Only records in which this RE2 expression matches.")
        self.key = r.query("key", optional: .text(0...4000), "Only records whose key is this text, or decodes to it.")
        let tests = Input<String>.text(1...1000)
        self.valueTests = r.query(
            "where", tests.list(1...10), default: [],
            "Only records whose value fulfils this, such as customer.id == 42 and not total < 9.50.")
        self.keyTests = r.query("key_where", tests.list(1...10), default: [], "The same for the key.")
        let path = Input<String>.text(1...1000).map { text throws(APIError) in
            do throws(SchemaError) { return try FieldPath(text) } catch { throw .invalid(error.message) }
        }
        self.columns = r.query("column", path.list(1...20), default: [], "A field of the value to return as text.")
        self.keyType = r.query("key_as", .cases(), default: .auto, "How to read keys; default: auto.")
        self.valueType = r.query("value_as", .cases(), default: .auto, "How to read values; default: auto.")
        let styles = Input<RecordStyle>.oneOf(["standard": .standard, "readable": .readable])
        self.style = r.query(
            "style", styles, default: .standard,
            "readable has decimals, dates, times and UUIDs as people write them; default: standard.")
        self.searchStyle = r.query(
            "search_style", optional: styles, "The JSON that text, regex and key search; default: the same as style.")
        self.decoding = r.query(
            "decode", .cases(), default: .json, "How data with a schema is returned; default: json.")
        self.parts = r.query(
            "in", Input.cases().list(1...3), default: RecordFilter.Part.allCases, "Where to search; default: all.")
        self.ignoresCase = r.query("ignore_case", .bool, default: false)
        self.readsCommitted = r.query(
            "isolation", .oneOf(["read_committed": true, "read_uncommitted": false]), default: true,
            "Default: read_committed.")
        self.isBase64 = r.query(
            "encoding", .oneOf(["auto": false, "base64": true]), default: false, "auto returns UTF-8 as text.")
        self.limit = r.query("limit", .int(1...10_000), default: 100, "The most records; default: 100.")
        self.waitMs = r.query("wait_ms", .int(0...30_000), default: 0, "How long to wait if there is no record.")
        self.truncation = r.query(
            "truncate", .int(0...Int(Int32.max)), default: .max, "The most bytes of a key, a value or a header.")
    }

    private func read(_ call: Call, _ threads: SearchThreads, _ schemas: RegistryAccess) async throws -> Outcome {
        let topic = try call.topic(named: call[self.topic])
        // A read that ends before its first fetch must be refused too.
        try call.require(.read, on: .topic, topic.name)
        if call[self.start] == .latest, call[self.offset] != nil || call[self.time] != nil {
            throw APIError.invalid("cannot be latest together with offset or time", field: "from")
        }
        var cursor = try await self.cursor(topic, call)
        let lag = RegistryLag()
        let filter = try self.filter(call, decoder: schemas.decoder(for: topic.name, lag: lag, call))
        var form = FoundRecord.Form()
        form.decodes = schemas.isEnabled && (call[self.decoding] != .none || !call[self.columns].isEmpty)
        form.keepsKeys = filter.keys.type != .auto
        form.keepsValues = filter.values.type != .auto || !call[self.columns].isEmpty
        form.keepsEnvelopes = call[self.style] == .readable && call[self.decoding] != .none
        form.bytesMax = call[self.truncation]
        form.isBase64 = call[self.isBase64]
        let scan = BatchScan(
            filter: filter, form: form, isBackward: cursor.isBackward, readsCommitted: call[self.readsCommitted],
            limit: call[self.limit])
        let wanted = filter.isSelective ? PartitionReader.fetchBytesMax : min(scan.limit << 10, 4 << 20)
        let fetchBytes = max(32 << 10, wanted / max(1, cursor.positions.count))
        var read = TopicRead(
            leaders: TopicLeaders(topic, call), threads: threads, scan: scan,
            readers: cursor.positions.map { PartitionReader($0, isBackward: scan.isBackward, fetchBytes: fetchBytes) })
        try await self.prepareSchemas(for: &read, topic: topic.name, lag: lag, call, schemas)
        try await read.seek(
            ReadBounds(
                start: call[self.start], offset: call[self.offset], time: call[self.time],
                untilOffset: call[self.untilOffset], until: call[self.until], isOrdered: call[self.isOrdered]))
        let stop = try await read.run(waiting: .milliseconds(Int64(call[self.waitMs])))
        // The cursor must not pass a record that might have matched.
        if lag.hasRefused { throw APIError.unavailable("the schema registry does not respond; search again") }
        let failures = read.readers.compactMap(\.failure)
        if read.records.isEmpty, failures.count == read.readers.count, let failure = failures.first { throw failure }
        cursor.positions = read.readers.map(\.cursor)
        var outcome = Outcome(records: read.records, cursor: cursor, stop: stop, scan: read.scan, readers: read.readers)
        let isWholeSearch = stop == .end && failures.isEmpty && call[self.waitMs] == 0 && call[self.start] != .latest
        let doubt = try Self.warning(about: read.scan.filter, isWholeSearch: isWholeSearch)
        let warnings = [read.scan.omission, doubt].compactMap { $0 }
        outcome.warning = warnings.isEmpty ? nil : warnings.joined(separator: " ")
        let page = PageDecoder(
            filter: filter, form: call[self.decoding], style: call[self.style],
            columns: call[self.columns], partBytesMax: form.bytesMax)
        if read.records.contains(where: page.hasWork) {
            await lag.catchUp { [records = read.records] in await schemas.catchUp(with: records, of: topic.name, call) }
            let decoded = try await read.compute { [records = read.records] in
                page.decoded(records) { call.admin.cluster.now }
            }
            outcome.keep(only: decoded)
        }
        return outcome
    }

    private func filter(_ call: Call, decoder available: RecordDecoder?) throws -> RecordFilter {
        var filter = try RecordFilter(
            text: call[self.text], regex: call[self.regex], ignoresCase: call[self.ignoresCase], parts: call[self.parts]
        )
        filter.since = call[self.time]
        filter.until = call[self.until]
        filter.firstOffset = call[self.offset] ?? 0
        filter.key = call[self.key].map { Array($0.utf8) }
        filter.style = call[self.searchStyle] ?? call[self.style]
        let timer = ConditionTimer { call.admin.cluster.now }
        let onKeys = try Self.condition(call[self.keyTests], field: "key_where", timer)
        let onValues = try Self.condition(call[self.valueTests], field: "where", timer)
        if onKeys != nil || onValues != nil { filter.timer = timer }
        let needsFields = filter.key != nil || onKeys != nil || onValues != nil || !call[self.columns].isEmpty
        let decoder = call[self.decoding] != .none || needsFields ? available : nil
        filter.keys = PartSearch(isKey: true, type: call[self.keyType], condition: onKeys, decoder: decoder)
        filter.values = PartSearch(isKey: false, type: call[self.valueType], condition: onValues, decoder: decoder)
        return filter
    }

    private static func condition(_ expressions: [String], field: String, _ timer: ConditionTimer) throws(APIError)
        -> FieldCondition?
    {
        guard !expressions.isEmpty else { return nil }
        do throws(SchemaError) {
            var condition = try FieldCondition(allOf: expressions)
            condition.isOverdue = { timer.check() }
            return condition
        } catch {
            throw .invalid(error.message, field: field)
        }
    }

    /// Checks the paths, and lets the scan see the schemas that were registered before its records were written.
    private func prepareSchemas(
        for read: inout TopicRead, topic: String, lag: RegistryLag, _ call: Call, _ schemas: RegistryAccess
    ) async throws {
        guard read.scan.filter.decodes || !call[self.columns].isEmpty else { return }
        let catchUp: @Sendable () async -> Void = { await lag.catchUp { await schemas.catchUp() } }
        await catchUp()
        read.scan.filter.doubts = try await self.doubts(about: read, topic: topic, call, schemas)
        if read.scan.filter.decodes { read.beforeScan = catchUp }
    }

    /// The paths that no subject of the topic has. Only the first page of a search is checked.
    private func doubts(about read: TopicRead, topic: String, _ call: Call, _ schemas: RegistryAccess) async throws
        -> [PathDoubt]
    {
        guard call[self.cursor] == nil else { return [] }
        let filter = read.scan.filter
        let checks: [(String, [FieldPath]?, PartSearch)] = [
            ("key_where", filter.keys.condition?.paths, filter.keys),
            ("where", filter.values.condition?.paths, filter.values),
            ("column", call[self.columns], filter.values),
        ]
        var doubts: [PathDoubt] = []
        for (field, paths, search) in checks {
            guard let paths, !paths.isEmpty, search.decoder != nil else { continue }
            let check = try await read.compute { schemas.check(paths, topic: topic, isKey: search.isKey, call) }
            if let doubt = PathDoubt(check, origin: field, isKey: search.isKey) { doubts.append(doubt) }
        }
        return doubts
    }

    /// The warning about the first path that the scanned records lack.
    ///
    /// - Throws: 400 instead if the search has no further records that could have the path.
    private static func warning(about filter: RecordFilter, isWholeSearch: Bool) throws(APIError) -> String? {
        for doubt in filter.doubts {
            guard let problem = doubt.problem else { continue }
            if isWholeSearch { throw APIError.invalid(problem, field: doubt.origin) }
            return "So far, \(problem)"
        }
        return nil
    }

    /// The given cursor with the partitions that were added since, or a new one.
    private func cursor(_ topic: TopicImage, _ call: Call) async throws -> ReadCursor {
        func position(_ partition: PartitionIndex, _ offset: Offset) -> ReadCursor.Position {
            ReadCursor.Position(partition: partition, offset: offset, epoch: .unknown)
        }
        if var cursor = call[self.cursor] {
            guard cursor.topic == topic.id else { throw ReadCursor.outlived }
            guard call[self.isBackward] ?? cursor.isBackward == cursor.isBackward else {
                throw APIError.invalid("differs from that of the cursor", field: "order")
            }
            guard let last = cursor.positions.last?.partition, topic[last] != nil else {
                throw APIError.invalid("has a partition that the topic does not have", field: "cursor")
            }
            if cursor.isWholeTopic, !cursor.isBackward {
                cursor.positions += topic.partitionIndexes.filter { $0 > last }.map { position($0, 0) }
            }
            try Self.check(count: cursor.positions.count)
            return cursor
        }
        let partitions = call[self.partitions].map { Set($0).sorted() } ?? Array(topic.partitionIndexes)
        if let last = partitions.last, topic[last] == nil {
            throw APIError.notFound("must be below \(topic.partitions.count)", field: "partition")
        }
        try Self.check(count: partitions.count)
        let isBackward = call[self.isBackward] ?? false
        var committed: [TopicPartition: Offset] = [:]
        if let group = call[self.group] {
            guard !isBackward else { throw APIError.invalid("cannot be combined with order=newest", field: "group") }
            committed = try await call.offsets(of: group, isShareGroup: call.isShareGroup(group))
        }
        return ReadCursor(
            topic: topic.id, isBackward: isBackward, isWholeTopic: call[self.partitions] == nil,
            positions: partitions.map {
                position($0, max(committed[TopicPartition(topic: topic.name, partition: $0)] ?? .unknown, .unknown))
            })
    }

    private static func check(count: Int) throws(APIError) {
        guard count > ReadCursor.partitionsMax else { return }
        throw .invalid("is required, because one read has at most 1000 partitions", field: "partition")
    }

    private static let output = Output<Outcome>.object("RecordPage") { o in
        let progress = Output<PartitionReader>.object("ReadProgress") { o in
            o.field("partition", .partition) { $0.partition }
            o.field("position", .offset.orNull, "How far the read has come.") {
                $0.position < 0 ? nil : $0.cursor.offset
            }
            o.field("start", .offset.orNull) { $0.start }
            o.field("end", .offset.orNull) { $0.end }
            o.field("error", .string.orNull, "Why the partition was not read.") { $0.failure?.message }
        }
        let scanned = Output<BatchScan>.object("Scanned") { o in
            o.field("records", .int64) { Int64($0.records) }
            o.field("bytes", .int64) { Int64($0.bytes) }
        }
        o.field("records", FoundRecord.output.list, "In the order of their partition, and merged by time.") {
            $0.records
        }
        o.field("cursor", .string) { $0.cursor.text }
        o.field("done", .bool, "Whether the partitions without an error have no more records now.") { $0.stop == .end }
        o.field("stopped", .cases()) { $0.stop }
        o.field("scanned", scanned) { $0.scan }
        o.field("partitions", progress.list) { $0.readers }
        o.optional("incomplete", .bool, "Whether the search met records that cost too much or do not decode.") {
            $0.scan.omission == nil ? nil : true
        }
        o.optional("warning", .string, "Of skipped records, or a path that no record had yet.") {
            $0.warning
        }
    }
}
