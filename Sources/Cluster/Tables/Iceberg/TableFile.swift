package import Core
import Wire

/// What a manifest says about a data file or a file of position deletes.
package struct TableFile: Hashable, Sendable {
    package var key: TableKey
    /// Position deletes apply only to data files of the same partition.
    package var partition: TablePartition
    package var rowCount: Int64
    package var byteCount: Int64
    package var statistics: [ColumnStatistics]
    /// Where the row groups begin, in bytes.
    package var splitOffsets: [Int64]
    /// The data file, if all deletes concern the same one.
    package var referencedFile: TableKey?

    /// Keeps the entries of wide tables small. Readers still find the statistics of other columns in the file.
    static let statisticsCountMax = 100
    private static let version: Int64 = 0

    package init(
        key: TableKey, partition: TablePartition, rowCount: Int64, byteCount: Int64,
        statistics: [ColumnStatistics] = [], splitOffsets: [Int64] = [], referencedFile: TableKey? = nil
    ) {
        self.key = key
        self.partition = partition
        self.rowCount = rowCount
        self.byteCount = byteCount
        self.statistics = statistics
        self.splitOffsets = splitOffsets
        self.referencedFile = referencedFile
    }

    /// Keeps the statistics of the 100 columns with the lowest ids.
    package init(key: TableKey, partition: TablePartition, file: ParquetFile, referencedFile: TableKey? = nil) {
        let statistics = file.statistics.sorted { $0.fieldID < $1.fieldID }
        self.init(
            key: key, partition: partition, rowCount: Int64(file.rowCount), byteCount: Int64(file.bytes.count),
            statistics: Array(statistics.prefix(Self.statisticsCountMax)), splitOffsets: file.splitOffsets,
            referencedFile: referencedFile)
    }

    package init(encoded: ByteSlice) throws(IcebergError) {
        var reader = AvroReader(encoded)
        try reader.expect(Self.version)
        let layout = try TableFileLayout.parse(reader.string())
        self = try layout.read(from: &reader)
        guard reader.isAtEnd else { throw AvroReader.damaged }
    }

    /// For calls between nodes: a version, the layout, and the record of a manifest. Reading it needs no spec.
    package var encoded: ByteSlice {
        let types = self.partition.values.map { value -> ColumnType in
            switch value {
            case .boolean?: .boolean
            case .decimal?: .decimal(precision: 38, scale: 0)
            case .bytes?: .binary
            default: .long
            }
        }
        let layout = TableFileLayout(specID: self.partition.specID, types: types)
        var writer = ByteWriter()
        writer.writeVarlong(Self.version)
        writer.writeAvroString(layout.text)
        layout.write(self, location: "", to: &writer)
        return writer.finish()
    }

    /// The lowest and highest value of a column of integers, dates or times; nil if they are not known.
    package func longBounds(of fieldID: Int32) -> ClosedRange<Int64>? {
        func number(_ bytes: [UInt8]?) -> Int64? {
            guard let bytes, bytes.count == 4 || bytes.count == 8 else { return nil }
            return Int64(Int128(signExtending: bytes.reversed()))
        }
        guard let column = self.statistics.first(where: { $0.fieldID == fieldID }),
            let lower = number(column.lowerBound), let upper = number(column.upperBound), lower <= upper
        else { return nil }
        return lower...upper
    }
}

/// Writes and reads the record `data_file` of `ManifestSchemas.entry`, which depends on the partition spec.
struct TableFileLayout {
    var specID: Int32
    /// The types of the partition values.
    var types: [ColumnType]

    /// Such as `1;date;string`.
    var text: String {
        let names: [String] = self.types.compactMap { TableSchema.json(of: $0).string }
        return ([String(self.specID)] + names).joined(separator: ";")
    }

    static func parse(_ text: String) throws(IcebergError) -> TableFileLayout {
        let parts = text.split(separator: ";", maxSplits: PartitionTerm.countMax)
        let types = parts.dropFirst().compactMap { TableSchema.primitive(named: String($0)) }
        guard types.count + 1 == parts.count, let specID = Int32(parts[0]) else { throw AvroReader.damaged }
        return TableFileLayout(specID: specID, types: types)
    }

    func write(_ file: TableFile, location: String, to writer: inout ByteWriter) {
        precondition(file.partition.specID == self.specID && file.partition.values.count == self.types.count)
        writer.writeVarlong(file.key.kind == .deletes ? 1 : 0)
        writer.writeAvroString(location + file.key.description)
        writer.writeAvroString("PARQUET")
        for (value, type) in zip(file.partition.values, self.types) {
            writer.writeAvroBranch(isPresent: value != nil)
            if let value { Self.write(value, as: type, to: &writer) }
        }
        writer.writeVarlong(file.rowCount)
        writer.writeVarlong(file.byteCount)
        Self.write(file.statistics, to: &writer)
        writer.writeAvroBranch(isPresent: true)
        writer.writeAvroArray(file.splitOffsets) { $0.writeVarlong($1) }
        writer.writeAvroBranch(isPresent: file.referencedFile != nil)
        if let key = file.referencedFile { writer.writeAvroString(location + key.description) }
    }

    func read(from reader: inout AvroReader) throws(IcebergError) -> TableFile {
        let content = try reader.long()
        let key = try reader.key(of: content == 0 ? .rows : .deletes)
        guard try reader.string() == "PARQUET" else { throw AvroReader.damaged }
        var values: [ColumnValue?] = []
        for type in self.types { values.append(try Self.value(of: type, from: &reader)) }
        var file = try TableFile(
            key: key, partition: TablePartition(specID: self.specID, values: values), rowCount: reader.count(),
            byteCount: reader.count(), statistics: Self.statistics(from: &reader))
        try reader.expect(1)
        try reader.array { reader throws(IcebergError) in file.splitOffsets.append(try reader.count()) }
        if try reader.isPresent() { file.referencedFile = try reader.key(of: .rows) }
        return file
    }

    private static func write(_ value: ColumnValue, as type: ColumnType, to writer: inout ByteWriter) {
        switch (value, type) {
        case (.boolean(let flag), _): writer.writeBoolean(flag)
        case (.long(let number), _): writer.writeVarlong(number)
        case (.bytes(let bytes), .fixed): writer.writeRaw(ByteSlice(bytes))
        case (.bytes(let bytes), _): writer.writeAvroBytes(bytes)
        case (.decimal(let number), .decimal(let precision, _)):
            for index in (0..<ManifestSchemas.decimalSize(precision: precision)).reversed() {
                writer.writeInt8(Int8(truncatingIfNeeded: number >> (8 * index)))
            }
        default: preconditionFailure("no transform returns this value")
        }
    }

    private static func value(of type: ColumnType, from reader: inout AvroReader) throws(IcebergError) -> ColumnValue? {
        guard try reader.isPresent() else { return nil }
        switch type {
        case .boolean: return .boolean(try reader.boolean())
        case .int, .long, .date, .time, .timestamp, .timestamptz: return .long(try reader.long())
        case .string, .binary: return .bytes(try reader.bytes())
        case .fixed(let size): return .bytes(try reader.slice(count: size).array)
        case .decimal(let precision, _):
            let bytes = try reader.slice(count: ManifestSchemas.decimalSize(precision: precision))
            return .decimal(Int128(signExtending: bytes.array))
        case .float, .double, .structure, .list, .map: throw AvroReader.damaged
        }
    }

    private static func write(_ columns: [ColumnStatistics], to writer: inout ByteWriter) {
        let counts: [(ColumnStatistics) -> Int64?] = [
            { $0.byteCount }, { $0.valueCount }, { $0.nullCount }, { $0.nanCount },
        ]
        for count in counts {
            writer.writeAvroBranch(isPresent: true)
            writer.writeAvroArray(columns.filter { count($0) != nil }) { writer, column in
                writer.writeVarint(column.fieldID)
                writer.writeVarlong(count(column) ?? 0)
            }
        }
        let bounds: [(ColumnStatistics) -> [UInt8]?] = [{ $0.lowerBound }, { $0.upperBound }]
        for bound in bounds {
            writer.writeAvroBranch(isPresent: true)
            writer.writeAvroArray(columns.filter { bound($0) != nil }) { writer, column in
                writer.writeVarint(column.fieldID)
                writer.writeAvroBytes(bound(column) ?? [])
            }
        }
    }

    /// The first map has all columns, and the others keep its order.
    private static func statistics(from reader: inout AvroReader) throws(IcebergError) -> [ColumnStatistics] {
        var columns: [ColumnStatistics] = []
        try reader.expect(1)
        try reader.array { reader throws(IcebergError) in
            guard columns.count < TableFile.statisticsCountMax else { throw AvroReader.damaged }
            columns.append(
                try ColumnStatistics(
                    fieldID: reader.int(), byteCount: reader.count(), valueCount: 0, nullCount: 0, nanCount: nil,
                    lowerBound: nil, upperBound: nil))
        }
        for map in 1...5 {
            var start = 0
            try reader.expect(1)
            try reader.array { reader throws(IcebergError) in
                let id = try reader.int()
                guard let index = columns[start...].firstIndex(where: { $0.fieldID == id }) else {
                    throw AvroReader.damaged
                }
                start = index + 1
                switch map {
                case 1: columns[index].valueCount = try reader.count()
                case 2: columns[index].nullCount = try reader.count()
                case 3: columns[index].nanCount = try reader.count()
                case 4: columns[index].lowerBound = try reader.bytes()
                default: columns[index].upperBound = try reader.bytes()
                }
            }
        }
        return columns
    }
}

extension Int128 {
    /// - Parameter bytes: 1 to 16, big-endian.
    fileprivate init(signExtending bytes: [UInt8]) {
        var number: Int128 = bytes[0] < 0x80 ? 0 : -1
        for byte in bytes { number = (number << 8) | Int128(byte) }
        self = number
    }
}
