package import ApusCore
import KafkaPrimitives
package import KafkaRecords
package import Parquet
package import SchemaFormats
import SchemaLanguage

/// What the registry says about the schema of a value.
package enum SchemaLookup: Sendable {
    case schema(AnySchema)
    /// The topic has no schemas, so the value stays bytes.
    case bytes
    /// The record becomes a row with this error.
    case refused(String)
    /// The registry has not responded yet.
    case pending
}

/// Turns records of one topic into rows, exactly one for each record.
package final class RowTranslator {
    package let rows: RowBuffer
    /// The rows that only delete their key, in ascending order. They do not belong into a file.
    package private(set) var deletes: [Int] = []
    /// The number of rows with `_kafka_error`.
    package private(set) var errorCount = 0
    private let columns: TableColumns
    private let mode: Mode
    private let values: Values
    private let bytesMax: Int
    private let lookup: (SchemaFrame.Name?) -> SchemaLookup
    private let schemaHeader = ByteSlice(SchemaFrame.headerName(isKey: false))
    private var sources: [SchemaFrame.Name?: Source] = [:]
    private var lastSource: Source?
    private var cachedWeight = 0
    /// At least the size of `rows`, which takes a step for each column to measure.
    private var estimatedBytes = 0

    /// Of the key, the value and the headers together. A row can have its value twice, and must fit into a file.
    private static let recordBytesMax = 16 << 20
    /// About 30 MiB of plans. Beyond it, they are made again.
    private static let cachedWeightMax = 100_000

    package enum Mode: Sendable { case append, upsert, debezium }

    package enum Values: Sendable { case registry, latest, bytes }

    /// The first record of a batch that has no row yet.
    package struct Stop: Hashable, Sendable {
        package var offset: Offset
        package var cause: Cause
    }

    package enum Cause: Hashable, Sendable {
        /// The rows have reached `bytesMax`.
        case full
        /// The lookup is pending.
        case needsSchema(SchemaFrame.Name?)
        /// Continue with a new translator, whose columns have this shape.
        case needsColumns(RowShape)
    }

    /// The result of one lookup, with a plan for each message.
    private final class Source {
        let name: SchemaFrame.Name?
        let schema: SchemaLookup
        var plans: [MessagePath: Result<RowPlan, RowFault>] = [:]
        /// The only plan, unless the format is Protobuf.
        var plan: RowPlan?

        init(name: SchemaFrame.Name?, schema: SchemaLookup) {
            self.name = name
            self.schema = schema
        }
    }

    private enum Treatment {
        case decode(RowPlan, ByteSlice)
        case copy
        case stop(Cause)
    }

    /// - Parameters:
    ///   - bytesMax: the last row can pass it by up to 40 MiB.
    ///   - lookup: gets nil for a value that names no schema. Its results are cached, except `pending`.
    package init(
        columns: TableColumns, mode: Mode, values: Values, bytesMax: Int,
        lookup: @escaping (SchemaFrame.Name?) -> SchemaLookup
    ) throws(ParquetError) {
        self.rows = try RowBuffer(fields: columns.fields)
        self.columns = columns
        self.mode = mode
        self.values = values
        self.bytesMax = bytesMax
        self.lookup = lookup
    }

    /// Forgets the rows, and keeps the plans.
    package func removeAll() {
        self.rows.removeAll()
        self.deletes = []
        self.errorCount = 0
        self.estimatedBytes = 0
    }

    /// Appends the records of a data batch from `start` on. Returns nil if all of them have rows.
    ///
    /// - Throws: if the batch is damaged. The rows before the damage remain.
    package func append(_ entry: LogEntry, partition: PartitionIndex, from start: Offset, scratch: CompressionScratch)
        throws(RecordError) -> Stop?
    {
        var epoch = LeaderEpoch.unknown
        if case .batch(let batch) = entry { epoch = batch.header.leaderEpoch }
        var records = try EntryRecordIterator(entry, scratch: scratch)
        var next = try records.next(from: start)
        while let record = next {
            if self.estimatedBytes >= self.bytesMax { self.estimatedBytes = self.rows.byteCount }
            let count = self.rows.rowCount
            if self.estimatedBytes >= self.bytesMax, count > 0 { return Stop(offset: record.offset, cause: .full) }
            if let cause = self.append(record, partition, epoch) { return Stop(offset: record.offset, cause: cause) }
            precondition(self.rows.rowCount == count + 1)
            next = try records.next()
        }
        return nil
    }

    private func append(_ record: Record, _ partition: PartitionIndex, _ epoch: LeaderEpoch) -> Cause? {
        var size: Int = record.value?.count ?? 0
        size += record.key?.count ?? 0
        var header: ByteSlice?
        for candidate in record.headers {
            size += 2 * RowTally.valueBytes + 2 * candidate.key.count
            size += candidate.value?.count ?? 0
            if candidate.key == self.schemaHeader { header = candidate.value }
        }
        var tally = RowTally(bytes: 2 * size + Int(self.columns.lastColumnID) * RowTally.valueBytes)
        var isDelete = record.value == nil && self.mode != .append
        var kept = record
        var reason: String?
        self.rows.beginRow()
        do {
            guard size <= Self.recordBytesMax else {
                kept.value = nil
                kept.headers = .empty
                if let key = record.key, key.count > Self.recordBytesMax { kept.key = nil }
                throw RowFault("the record has more than 16 MiB, so the row lacks its content; read it from the topic")
            }
            switch try self.treatment(of: record.value, header: header) {
            case .copy: tally.hasUndeclaredFields = true
            case .decode(let plan, let payload): isDelete = try plan.read(payload, &tally)
            case .stop(let cause):
                self.rows.cancelRow()
                return cause
            }
            guard record.key != nil || self.mode == .append else {
                throw RowFault("the record has no key, which upserts need")
            }
            if isDelete { self.deletes.append(self.rows.rowCount) }
            if !tally.hasUndeclaredFields { kept.value = nil }
        } catch {
            self.rows.cancelRow()
            self.rows.beginRow()
            reason = RowFault.of(error).description
        }
        self.estimatedBytes += tally.bytes + (reason?.utf8.count ?? 0)
        do {
            try self.endRow(of: kept, partition, epoch, reason: reason)
        } catch {
            preconditionFailure("the _kafka_ columns refuse a record: \(error)")
        }
        return nil
    }

    private func column(_ column: KafkaColumn) -> Column { self.rows.columns[Int(column.rawValue) - 1] }

    /// - Parameter record: its value goes into `_kafka_raw`.
    private func endRow(of record: Record, _ partition: PartitionIndex, _ epoch: LeaderEpoch, reason: String?) throws {
        var reason = reason
        self.column(.partition).setInt(partition.rawValue)
        self.column(.offset).setLong(record.offset.rawValue)
        self.column(.epoch).setInt(epoch.rawValue)
        let (microseconds, overflows) = record.timestamp.rawValue.multipliedReportingOverflow(by: 1000)
        if overflows {
            reason = reason ?? "the record's timestamp \(record.timestamp.rawValue) is too large for milliseconds"
        } else if record.timestamp != Timestamp.none {
            self.column(.timestamp).setLong(microseconds)
        }
        try self.column(.key).set(record.key)
        try self.column(.raw).set(record.value)
        let headers = self.column(.headers)
        headers.open()
        for header in record.headers {
            let element = headers.children[0]
            headers.addElement()
            element.open()
            // The name of a header in a copied log may not be UTF-8. `name` repairs it.
            do { try element.children[0].set(header.key) } catch { element.children[0].setString(header.name) }
            try element.children[1].set(header.value)
        }
        if let reason {
            self.column(.error).setString(reason)
            self.errorCount += 1
        }
        try self.rows.endRow()
    }

    private func treatment(of value: ByteSlice?, header: ByteSlice?) throws -> Treatment {
        guard let value, self.values != .bytes else { return .copy }
        // A bare payload can begin like an id, so with `latest` only a header names a schema.
        let carrier: ByteSlice? = header ?? (self.values == .registry ? value : nil)
        var name: SchemaFrame.Name?
        if let carrier { name = carrier.withUnsafeBytes { SchemaFrame.Name($0, isHeader: header != nil) } }
        let source = self.source(named: name)
        var payload = value
        if let name, header == nil { payload = value[name.size..<value.count] }
        if let plan = source.plan { return .decode(plan, payload) }
        switch source.schema {
        case .bytes where self.mode == .debezium:
            throw RowFault("the topic has no schema; give Debezium a converter that uses the schema registry")
        case .bytes: return .copy
        case .pending: return .stop(.needsSchema(name))
        case .refused(let reason): throw RowFault(reason)
        case .schema(let schema):
            guard name != nil, let frame = SchemaFrame(value, header: header) else {
                return try self.treatment(of: payload, as: .first, of: schema, source)
            }
            let content = try frame.content(schema.format)
            return try self.treatment(of: content.payload, as: content.message, of: schema, source)
        }
    }

    private func treatment(of payload: ByteSlice, as message: MessagePath, of schema: AnySchema, _ source: Source)
        throws -> Treatment
    {
        if let known = source.plans[message] { return .decode(try known.get(), payload) }
        do {
            let plan = try RowPlan(schema, message: message, isEnvelope: self.mode == .debezium)
            if let shape = plan.bind(to: self.columns, in: self.rows) { return .stop(.needsColumns(shape)) }
            // A huge plan must not displace itself.
            self.cachedWeight += min(plan.weight, Self.cachedWeightMax / 4)
            source.plans[message] = .success(plan)
            if schema.format != .protobuf { source.plan = plan }
            return .decode(plan, payload)
        } catch {
            self.cachedWeight += message.indexes.count
            source.plans[message] = .failure(RowFault.of(error))
            throw error
        }
    }

    private func source(named name: SchemaFrame.Name?) -> Source {
        if self.cachedWeight > Self.cachedWeightMax {
            self.sources = [:]
            self.lastSource = nil
            self.cachedWeight = 0
        }
        if let last = self.lastSource, last.name == name { return last }
        let source = self.sources[name] ?? Source(name: name, schema: self.lookup(name))
        if case .pending = source.schema { return source }
        if self.sources.updateValue(source, forKey: name) == nil { self.cachedWeight += 1 }
        self.lastSource = source
        return source
    }
}

extension Column {
    fileprivate func set(_ bytes: ByteSlice?) throws {
        guard let bytes else { return }
        defer { withExtendedLifetime(bytes) {} }
        try self.setBytes(UnsafeRawBufferPointer(start: bytes.pointer, count: bytes.count))
    }
}
