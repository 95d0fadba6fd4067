package import Core

/// One version of a table's partitioning. Files keep the spec with which they were written.
package struct PartitionSpec: Hashable, Sendable {
    package var id: Int32
    package var fields: [Field]

    package struct Field: Hashable, Sendable {
        /// The id of the column.
        package var sourceID: Int32
        /// From 1000. It is the same in all specs with this column and transform.
        package var id: Int32
        /// A valid name in Avro.
        package var name: String
        package var transform: PartitionTransform
    }

    /// Every table has this spec, for the rows that fit no partition.
    package static let unpartitioned = PartitionSpec(id: 0, fields: [])

    package init(id: Int32, fields: [Field]) {
        self.id = id
        self.fields = fields
    }

    package init(json: JSONValue) throws(IcebergError) {
        var fields: [Field] = []
        for field in try json.elements(at: "fields") {
            guard let transform = PartitionTransform(try field.text(at: "transform")) else {
                throw IcebergError(invalid: "transform")
            }
            fields.append(
                try Field(
                    sourceID: field.id(at: "source-id"), id: field.id(at: "field-id"), name: field.text(at: "name"),
                    transform: transform))
        }
        self.init(id: try json.id(at: "spec-id"), fields: fields)
    }

    package var json: JSONValue { .object(["spec-id": .id(self.id), "fields": self.fieldsJSON]) }

    var fieldsJSON: JSONValue {
        .array(
            self.fields.map { field -> JSONValue in
                .object([
                    "source-id": .id(field.sourceID), "field-id": .id(field.id), "name": .string(field.name),
                    "transform": .string(field.transform.description),
                ])
            })
    }

    /// Groups rows by table partition, in the order of their first appearance. A column that the buffer lacks is null.
    ///
    /// A row whose partition value would be too long or out of range goes to `TablePartition.unpartitioned`, where
    /// every filter finds it.
    ///
    /// - Parameter rows: nil for all.
    package func split(_ buffer: RowBuffer, rows: [Int]? = nil) -> [(partition: TablePartition, rows: [Int])] {
        let rows = rows ?? Array(0..<buffer.rowCount)
        let sources = self.fields.map { PartitionSource($0.transform, of: buffer.column(id: $0.sourceID)) }
        let shared: [ColumnValue] = sources.compactMap { $0.valueOfAll(rowCount: buffer.rowCount) }
        if shared.count == sources.count, !rows.isEmpty {
            return [(TablePartition(specID: self.id, values: shared), rows)]
        }
        var groups: [(partition: TablePartition, rows: [Int])] = []
        // Keys stand for the values, so that a row of a known partition allocates nothing.
        var indexes: [[UInt8]: Int] = [:]
        var key: [UInt8] = []
        var previousKey: [UInt8] = []
        var index = 0
        for row in rows {
            key.removeAll(keepingCapacity: true)
            let fits = sources.allSatisfy { $0.appendKey(of: row, to: &key) }
            if !fits { key.removeAll(keepingCapacity: true) }
            if groups.isEmpty || key != previousKey { index = indexes[key] ?? groups.count }
            if index == groups.count {
                indexes[key] = index
                let values: [ColumnValue?] = sources.map { $0.value(of: row)?.copied }
                let partition = fits ? TablePartition(specID: self.id, values: values) : TablePartition.unpartitioned
                groups.append((partition: partition, rows: []))
            }
            groups[index].rows.append(row)
            swap(&key, &previousKey)
        }
        return groups
    }
}

/// The partition values that all rows of a file share.
package struct TablePartition: Hashable, Sendable {
    package var specID: Int32
    /// One for each field of the spec. Integers are `long`, so that a partition stays the same when its column widens.
    package let values: [ColumnValue?]

    package static let unpartitioned = TablePartition(specID: 0, values: [])
    /// Values are kept in manifests and in the coordinator's memory.
    static let valueBytesMax = 256
    /// The years 0 to 9999. One partition value outside of them makes ClickHouse fail on the whole table.
    static let days: Range<Int64> = -719_528..<2_932_897
    static let microseconds: Range<Int64> = -62_167_219_200_000_000..<253_402_300_800_000_000

    package init(specID: Int32, values: [ColumnValue?]) {
        self.specID = specID
        self.values = values.map { value -> ColumnValue? in
            guard case .int(let number)? = value else { return value }
            return .long(Int64(number))
        }
    }

    func fits(_ types: [ColumnType]) -> Bool {
        guard self.values.count == types.count else { return false }
        return zip(self.values, types).allSatisfy { value, type in
            guard case .bytes(let bytes)? = value else { return PartitionTransform.Value(value)?.fits(type) == true }
            return bytes.withUnsafeBytes { PartitionTransform.Value.bytes($0).fits(type) }
        }
    }
}

/// Computes one partition value of the rows of a buffer.
private struct PartitionSource {
    private let transform: PartitionTransform
    private let column: Column?
    private let type: ColumnType
    private let resultType: ColumnType?

    init(_ transform: PartitionTransform, of column: Column?) {
        let type = column?.field.type ?? .long
        self.transform = transform
        self.column = column
        self.type = type
        self.resultType = transform.resultType(of: type)
    }

    /// Nil if the row fits no partition.
    func value(of row: Int) -> PartitionTransform.Value? {
        guard let column = self.column else { return .null }
        guard let resultType = self.resultType else { return nil }
        let source: PartitionTransform.Value?
        switch self.type {
        case .string, .binary, .fixed:
            guard let bytes = column.bytes(row: row) else { return .null }
            source = .bytes(bytes)
        default: source = PartitionTransform.Value(column.value(row: row))
        }
        guard let source, let result = self.transform.apply(to: source, of: self.type) else { return nil }
        return result.fits(resultType) ? result : nil
    }

    /// The value that all rows share, if their extremes prove it: every transform but `bucket` keeps the order.
    func valueOfAll(rowCount: Int) -> ColumnValue? {
        if case .bucket = self.transform { return nil }
        guard let rows = self.column?.extremeRows(rowCount: rowCount) else { return nil }
        let value = self.value(of: rows.least)?.copied
        return value == self.value(of: rows.greatest)?.copied ? value : nil
    }

    /// Returns whether the row fits a partition.
    func appendKey(of row: Int, to key: inout [UInt8]) -> Bool {
        guard let value = self.value(of: row) else { return false }
        var tail = UnsafeRawBufferPointer(start: nil, count: 0)
        let head: Int128
        switch value {
        case .null: head = .min  // A decimal has at most 38 digits, and this number has 39.
        case .boolean(let flag): head = flag ? 1 : 0
        case .long(let number): head = Int128(number)
        case .decimal(let number): head = number
        case .bytes(let bytes):
            head = Int128(bytes.count)
            tail = bytes
        }
        withUnsafeBytes(of: head) { key.append(contentsOf: $0) }
        if !tail.isEmpty { key.append(contentsOf: tail) }
        return true
    }
}

extension PartitionTransform.Value {
    /// Nil for floating-point numbers and bytes.
    fileprivate init?(_ value: ColumnValue?) {
        switch value {
        case .none: self = .null
        case .boolean(let flag)?: self = .boolean(flag)
        case .int(let number)?: self = .long(Int64(number))
        case .long(let number)?: self = .long(number)
        case .decimal(let number)?: self = .decimal(number)
        case .float?, .double?, .bytes?: return nil
        }
    }

    fileprivate var copied: ColumnValue? {
        switch self {
        case .null: return nil
        case .boolean(let flag): return .boolean(flag)
        case .long(let number): return .long(number)
        case .decimal(let number): return .decimal(number)
        case .bytes(let bytes): return .bytes(Array(bytes))
        }
    }

    fileprivate func fits(_ type: ColumnType) -> Bool {
        switch (self, type) {
        case (.null, _), (.boolean, .boolean): true
        case (.long, .long), (.long, .time): true
        case (.long(let time), .timestamp), (.long(let time), .timestamptz): TablePartition.microseconds.contains(time)
        case (.long(let day), .date): TablePartition.days.contains(day)
        case (.long(let number), .int): Int32(exactly: number) != nil
        case (.decimal(let number), .decimal(let precision, _)): number.magnitude < UInt128.ten(toThe: precision)
        case (.bytes(let bytes), .string), (.bytes(let bytes), .binary): bytes.count <= TablePartition.valueBytesMax
        case (.bytes(let bytes), .fixed(let size)): bytes.count == size && size <= TablePartition.valueBytesMax
        default: false
        }
    }
}

extension UInt128 {
    static func ten(toThe exponent: Int) -> UInt128 { (0..<exponent).reduce(1) { power, _ in power * 10 } }
}
