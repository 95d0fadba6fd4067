package import Core
package import Metadata
package import Schemas
package import Wire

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
    /// The rows that only delete their key, in ascending order. They do not belong in a file.
    package private(set) var deletes: [Int] = []
    /// The last row that stands for a truncation. It deletes itself and all earlier rows of the table.
    package private(set) var truncation: Int?
    /// The error rows of truncations that have no effect, because the topic has several partitions.
    package private(set) var skippedTruncations: Set<Int> = []
    /// The number of rows with `_kafka_error`.
    package private(set) var errorCount = 0
    private let columns: TableColumns
    private let kafka: KafkaColumns
    private let mode: Mode
    private let hasOnePartition: Bool
    /// Nil unless the table is keyed.
    private let placeholder: UnchangedValues.Placeholder?
    private let values: TableConfig.Values
    private let bytesMax: Int
    private let lookup: (SchemaFrame.Name?) -> SchemaLookup
    private let schemaHeader = ByteSlice(SchemaFrame.headerName(isKey: false))
    private var sources: [SchemaFrame.Name?: Source] = [:]
    private var lastSource: Source?
    /// The plan that was used last, unless its format is Protobuf, whose records also choose a message.
    private var lastPlan: RowPlan?
    private var lastPlanName: SchemaFrame.Name?
    private var cachedWeight = 0
    /// At least the size of `rows`, which takes a step for each column to measure.
    private var estimatedBytes = 0
    /// What cancelled rows had grown by. The columns keep that memory until `removeAll`.
    private var cancelledBytes = 0

    /// Of the key, the value and the headers together. A row can have its value twice, and must fit into a file.
    private static let recordBytesMax = 16 << 20
    /// About 30 MiB of plans. Beyond it, they are made again.
    private static let cachedWeightMax = 100_000

    package enum Mode: Sendable { case append, upsert, debezium }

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

        init(name: SchemaFrame.Name?, schema: SchemaLookup) {
            self.name = name
            self.schema = schema
        }
    }

    private enum Outcome {
        case decoded(RowPlan.Change)
        case bytes
        case stop(Cause)
    }

    /// - Parameters:
    ///   - bytesMax: the last row can pass it by up to 40 MiB.
    ///   - hasOnePartition: whether truncations apply. Records of different partitions have no order.
    ///   - placeholder: Debezium's `unavailable.value.placeholder`; nil for its default.
    ///   - lookup: gets nil for a value that names no schema. Its results are cached, except `pending`.
    package init(
        columns: TableColumns, mode: Mode, values: TableConfig.Values, bytesMax: Int, hasOnePartition: Bool = false,
        placeholder: String? = nil, lookup: @escaping (SchemaFrame.Name?) -> SchemaLookup
    ) throws(ParquetError) {
        let rows = try RowBuffer(fields: columns.fields)
        self.rows = rows
        self.kafka = KafkaColumns(of: rows)
        self.hasOnePartition = hasOnePartition
        self.placeholder = mode == .append ? nil : UnchangedValues.Placeholder(placeholder)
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
        self.truncation = nil
        self.skippedTruncations = []
        self.errorCount = 0
        self.cancelledBytes = 0
        self.estimatedBytes = 0
    }

    /// Appends the records of a data batch from `start` on. Returns nil if all of them have rows.
    ///
    /// - Throws: if the batch is damaged. The rows before the damage remain.
    package func append(
        _ batch: RecordBatchView, partition: PartitionIndex, from start: Offset, scratch: CompressionScratch
    ) throws(RecordError) -> Stop? {
        let epoch = batch.header.leaderEpoch
        var records = try RecordIterator(batch, scratch: scratch)
        while let record = try records.next() {
            guard record.offset >= start else { continue }
            if self.estimatedBytes >= self.bytesMax { self.estimatedBytes = self.rows.byteCount + self.cancelledBytes }
            let count = self.rows.rowCount
            if self.estimatedBytes >= self.bytesMax, count > 0 { return Stop(offset: record.offset, cause: .full) }
            if let cause = self.append(record, partition, epoch) { return Stop(offset: record.offset, cause: cause) }
            precondition(self.rows.rowCount == count + 1)
        }
        return nil
    }

    private func append(_ record: Record, _ partition: PartitionIndex, _ epoch: LeaderEpoch) -> Cause? {
        var size: Int = record.value?.count ?? 0
        size += record.key?.count ?? 0
        var header: ByteSlice?
        if record.headers.count > 0 {
            for candidate in record.headers {
                size += 2 * RowTally.valueBytes + 2 * candidate.key.count
                size += candidate.value?.count ?? 0
                if candidate.key == self.schemaHeader { header = candidate.value }
            }
        }
        let plainBytes = 2 * size + Int(self.columns.lastColumnID) * RowTally.valueBytes
        var tally = RowTally(bytes: plainBytes)
        self.rows.beginRow()
        do {
            guard size <= Self.recordBytesMax else {
                throw RowFault("the record has more than 16 MiB, so the row lacks its content; read it from the topic")
            }
            switch try self.read(record.value, header: header, &tally) {
            case .decoded(let change): try self.note(change, hasKey: record.key != nil)
            case .bytes:
                tally.needsRawValue = true
                try self.note(.write, hasKey: record.key != nil)
            case .stop(let cause):
                self.rows.cancelRow()
                return cause
            }
        } catch {
            self.rows.cancelRow()
            self.rows.beginRow()
            tally.reason = RowFault.of(error).description
            self.cancelledBytes += tally.bytes - plainBytes
        }
        if tally.reason != nil { tally.needsRawValue = true }
        self.estimatedBytes += tally.bytes + (tally.reason?.utf8.count ?? 0)
        if self.kafka.setPlace(of: record, partition, epoch, error: tally.reason) { self.errorCount += 1 }
        do {
            if let key = record.key, key.count <= Self.recordBytesMax { try self.kafka.set(key: key) }
            if size <= Self.recordBytesMax { try self.kafka.setContent(of: record, withValue: tally.needsRawValue) }
            try self.rows.endRow()
        } catch {
            preconditionFailure("the _kafka_ columns refuse a record: \(error)")
        }
        return nil
    }

    /// Records what the open row does to a keyed table.
    private func note(_ change: RowPlan.Change, hasKey: Bool) throws {
        guard self.mode != .append else { return }
        guard change == .truncate else {
            guard hasKey else { throw RowFault("the record has no key, which upserts need") }
            if change == .delete { self.deletes.append(self.rows.rowCount) }
            return
        }
        guard self.hasOnePartition else {
            self.skippedTruncations.insert(self.rows.rowCount)
            throw RowFault(
                """
                the source table was truncated, but its rows stay here, because the topic has several partitions; \
                produce tombstones for their keys, or take a snapshot into a new topic
                """)
        }
        self.truncation = self.rows.rowCount
    }

    /// Sets the value's columns in the open row.
    private func read(_ value: ByteSlice?, header: ByteSlice?, _ tally: inout RowTally) throws -> Outcome {
        guard let value else { return .decoded(.delete) }
        guard self.values != .bytes else { return .bytes }
        if let header {
            let name = header.withUnsafeBytes { SchemaFrame.Name($0, isHeader: true) }
            return try self.decode(value, named: name, header: header, &tally)
        }
        let name = value.withUnsafeBytes { SchemaFrame.Name($0, isHeader: false) }
        guard self.values == .latest, name != nil else { return try self.decode(value, named: name, &tally) }
        let bytesBefore = tally.bytes
        // A bare payload of Avro can begin like an id. So the id counts only if the value does not decode without it.
        do {
            return try self.decode(value, named: nil, &tally)
        } catch {
            switch self.source(named: name).schema {
            case .bytes, .refused: throw error
            case .schema, .pending: self.rows.cancelRow()
            }
            self.cancelledBytes += tally.bytes - bytesBefore
            self.rows.beginRow()
            return try self.decode(value, named: name, &tally)
        }
    }

    /// - Parameter name: from the header if there is one, or else from the start of the value.
    private func decode(
        _ value: ByteSlice, named name: SchemaFrame.Name?, header: ByteSlice? = nil, _ tally: inout RowTally
    ) throws -> Outcome {
        if let plan = self.lastPlan, name == self.lastPlanName {
            let start: Int = header == nil ? (name?.size ?? 0) : 0
            return .decoded(try plan.read(value[start..<value.count], &tally))
        }
        let source = self.source(named: name)
        switch source.schema {
        case .bytes where self.mode == .debezium:
            throw RowFault("the topic has no schema; give Debezium a converter that uses the schema registry")
        case .bytes: return .bytes
        case .pending: return .stop(.needsSchema(name))
        case .refused(let reason): throw RowFault(reason)
        case .schema(let schema):
            var content: (message: MessagePath, payload: ByteSlice) = (MessagePath.first, value)
            if name != nil, let frame = SchemaFrame(value, header: header) {
                content = try frame.content(schema.format)
            }
            let plan: RowPlan
            if let known = source.plans[content.message] {
                plan = try known.get()
            } else {
                plan = try self.makePlan(for: content.message, of: schema, source)
                if let shape = plan.bind(to: self.columns, in: self.rows, placeholder: self.placeholder) {
                    return .stop(.needsColumns(shape))
                }
                // A huge plan must not displace itself.
                self.cachedWeight += min(plan.weight, Self.cachedWeightMax / 4)
                source.plans[content.message] = .success(plan)
            }
            if schema.format != .protobuf {
                self.lastPlan = plan
                self.lastPlanName = name
            }
            return .decoded(try plan.read(content.payload, &tally))
        }
    }

    /// Caches a failure.
    private func makePlan(for message: MessagePath, of schema: AnySchema, _ source: Source) throws -> RowPlan {
        do {
            return try RowPlan(schema, message: message, isEnvelope: self.mode == .debezium)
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
