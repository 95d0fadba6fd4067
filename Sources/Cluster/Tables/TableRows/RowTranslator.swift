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
    /// The rows that lack unchanged values.
    package private(set) var omissions: [Int: Omission] = [:]
    private let columns: TableColumns
    private let kafka: KafkaColumns
    private let mode: TableConfig.Mode
    private let hasOnePartition: Bool
    private let values: TableConfig.Values
    private let bytesMax: Int
    private let valuePlans: PlanCache<RowPlan>
    /// Nil unless keys become columns.
    private let keyPlans: PlanCache<RowPlan>?
    private let valueHeader = ByteSlice(SchemaFrame.headerName(isKey: false))
    private let keyHeader = ByteSlice(SchemaFrame.headerName(isKey: true))
    /// At least the size of `rows`, which takes a step for each column to measure.
    private var estimatedBytes = 0
    /// What cancelled rows had grown by. The columns keep that memory until `removeAll`.
    private var cancelledBytes = 0

    /// Of the key, the value and the headers together. A row can have its value twice, and must fit into a file.
    private static let recordBytesMax = 16 << 20
    private static let nullPayload = ByteSlice(Array("null".utf8))

    /// The columns of a row for which Debezium has sent its placeholder. They are null, and the key's former row has them.
    package struct Omission: Hashable, Sendable {
        package let columns: [Int32]
        /// The `KafkaColumn`s that are set only because of the omission.
        package let notes: [Int32]
    }

    /// The first record of a batch that has no row yet.
    package struct Stop: Hashable, Sendable {
        package var offset: Offset
        package var cause: Cause
    }

    package enum Cause: Error, Hashable, Sendable {
        /// The rows have reached `bytesMax`.
        case full
        /// The lookup is pending.
        case needsSchema(SchemaFrame.Name?)
        /// Continue with a new translator, whose columns have this shape.
        case needsColumns(RowShape)
    }

    /// - Parameters:
    ///   - bytesMax: the last row can pass it by up to 40 MiB.
    ///   - hasOnePartition: whether truncations apply. Records of different partitions have no order.
    ///   - placeholder: Debezium's `unavailable.value.placeholder`; nil for its default.
    ///   - lookup: gets nil for a value that names no schema. Its results are cached, except `pending`.
    ///   - keyLookup: the same for a key that names a schema.
    package init(
        columns: TableColumns, mode: TableConfig.Mode, values: TableConfig.Values, bytesMax: Int,
        hasOnePartition: Bool = false,
        placeholder: String? = nil, lookup: @escaping (SchemaFrame.Name?) -> SchemaLookup,
        keyLookup: @escaping (SchemaFrame.Name) -> SchemaLookup = { _ in .bytes }
    ) throws(ParquetError) {
        let rows = try RowBuffer(fields: columns.fields)
        self.rows = rows
        self.kafka = KafkaColumns(of: rows)
        self.hasOnePartition = hasOnePartition
        self.columns = columns
        self.mode = mode
        self.values = values
        self.bytesMax = bytesMax
        func maker(_ role: StepBuilder.Role, _ unchanged: UnchangedValues.Placeholder?) -> PlanCache<RowPlan>.Make {
            return { (schema: AnySchema, message: MessagePath) throws -> (plan: RowPlan, weight: Int) in
                let plan = try RowPlan(schema, message: message, role: role, mapping: columns.mapping)
                guard plan.bind(to: columns, in: rows, placeholder: unchanged) else {
                    throw RowTranslator.Cause.needsColumns(plan.shape)
                }
                return (plan, plan.weight)
            }
        }
        // In the first mapping, a value with an inline schema stays bytes, unless that would be an error.
        let isFirst: Bool = columns.mapping == .first
        self.valuePlans = PlanCache<RowPlan>(
            readsInlineSchemas: values == .registry && (!isFirst || mode == .debezium), lookup: lookup,
            make: maker(
                mode == .debezium ? .envelope : .row, mode == .append ? nil : UnchangedValues.Placeholder(placeholder)))
        let keyPlans = PlanCache<RowPlan>(
            readsInlineSchemas: true, lookup: { name in name.map(keyLookup) ?? SchemaLookup.bytes },
            make: maker(.column, nil))
        self.keyPlans = isFirst || values == .bytes ? nil : keyPlans
    }

    /// Forgets the rows, and keeps the plans.
    package func removeAll() {
        self.rows.removeAll()
        self.deletes = []
        self.truncation = nil
        self.skippedTruncations = []
        self.omissions = [:]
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
        var keyHeader: ByteSlice?
        if record.headers.count > 0 {
            for candidate in record.headers {
                size += 2 * RowTally.valueBytes + 2 * candidate.key.count
                size += candidate.value?.count ?? 0
                if candidate.key == self.valueHeader { header = candidate.value }
                if candidate.key == self.keyHeader { keyHeader = candidate.value }
            }
        }
        let plainBytes = 2 * size + Int(self.columns.lastColumnID) * RowTally.valueBytes
        var tally = RowTally(bytes: plainBytes)
        var decodedKey: PlanCache<RowPlan>.Found?
        self.rows.beginRow()
        do {
            guard size <= Self.recordBytesMax else {
                throw RowFault("the record has more than 16 MiB, so the row lacks its content; read it from the topic")
            }
            decodedKey = try self.plan(forKey: record.key, header: keyHeader)
            try self.note(self.read(record.value, header: header, &tally), hasKey: record.key != nil)
            if !tally.unchanged.isEmpty { self.noteOmission(&tally) }
        } catch let cause as Cause {
            self.rows.cancelRow()
            return cause
        } catch {
            self.rows.cancelRow()
            self.rows.beginRow()
            tally.reason = RowFault.of(error).description
            self.cancelledBytes += tally.bytes - plainBytes
        }
        if let decodedKey { self.estimatedBytes += self.setDecodedKey(decodedKey, after: tally.bytes) }
        if tally.reason != nil { tally.needsRawValue = true }
        self.estimatedBytes += tally.bytes + (tally.reason?.utf8.count ?? 0)
        self.kafka.setPlace(of: record, partition, epoch, error: tally.reason)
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

    /// The error stays if the table turns out to lack one of the values.
    private func noteOmission(_ tally: inout RowTally) {
        var notes: [KafkaColumn] = []
        if tally.reason == nil {
            notes = tally.needsRawValue ? [.error] : [.error, .raw]
            let names: String = tally.unchanged.map(\.name).joined(separator: ", ")
            tally.reason = """
                Debezium did not send the unchanged values of \(names), and null replaces those that the table lacked; \
                set REPLICA IDENTITY FULL on the source table, or let Debezium reselect these columns
                """
        }
        let columns: [Int32] = tally.unchanged.map(\.id)
        self.omissions[self.rows.rowCount] = Omission(columns: columns, notes: notes.map(\.rawValue))
    }

    /// Nil if the key has no usable schema. Throws only a `Cause`.
    private func plan(forKey key: ByteSlice?, header: ByteSlice?) throws -> PlanCache<RowPlan>.Found? {
        guard let plans = self.keyPlans, let key else { return nil }
        let name = (header ?? key).withUnsafeBytes { SchemaFrame.Name($0, isHeader: header != nil) }
        do {
            return try plans.find(key, named: name, header: header)
        } catch {
            if error is Cause { throw error }
            return nil
        }
    }

    /// Returns by how much the row has grown. A key that does not decode leaves its column null, and stays in `_kafka_key`.
    private func setDecodedKey(_ key: PlanCache<RowPlan>.Found, after bytes: Int) -> Int {
        var tally = RowTally(bytes: bytes)
        do {
            _ = try key.plan.read(key.payload, &tally)
        } catch {
            key.plan.root.target.column?.setNull()
            self.cancelledBytes += tally.bytes - bytes
        }
        return tally.bytes - bytes
    }

    /// Sets the value's columns in the open row. Throws a `Cause` if the record must wait.
    private func read(_ value: ByteSlice?, header: ByteSlice?, _ tally: inout RowTally) throws -> RowPlan.Change {
        guard let value else { return .delete }
        guard self.values != .bytes else { return try self.keepBytes(&tally) }
        let name = (header ?? value).withUnsafeBytes { SchemaFrame.Name($0, isHeader: header != nil) }
        guard self.values == .latest, header == nil, name != nil else {
            return try self.decode(value, named: name, header: header, &tally)
        }
        let bytesBefore = tally.bytes
        // A bare payload of Avro can begin like an id. So the id counts only if the value does not decode without it.
        do {
            return try self.decode(value, named: nil, &tally)
        } catch {
            if error is Cause { throw error }
            switch self.valuePlans.schema(named: name) {
            case .bytes, .refused: throw error
            case .schema, .pending: self.rows.cancelRow()
            }
            self.cancelledBytes += tally.bytes - bytesBefore
            tally.reason = nil
            self.rows.beginRow()
            return try self.decode(value, named: name, &tally)
        }
    }

    private func decode(
        _ value: ByteSlice, named name: SchemaFrame.Name?, header: ByteSlice? = nil, _ tally: inout RowTally
    ) throws -> RowPlan.Change {
        guard let found = try self.valuePlans.find(value, named: name, header: header) else {
            return try self.keepBytes(&tally)
        }
        // Connect takes an inline schema with a null payload for a tombstone.
        if name == nil, self.values == .registry, found.payload == Self.nullPayload { return .delete }
        return try found.plan.read(found.payload, &tally)
    }

    private func keepBytes(_ tally: inout RowTally) throws -> RowPlan.Change {
        guard self.mode != .debezium else {
            throw RowFault("the value has no schema; use a converter with the schema registry, or schemas.enable=true")
        }
        tally.needsRawValue = true
        return .write
    }
}
