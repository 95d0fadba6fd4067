import Core
import Tables
import Wire

/// The files that one job writes, in memory.
final class OutputFiles {
    struct Finished: Sendable {
        let file: TableFile
        let bytes: ByteSlice
    }

    /// A row of a data file.
    struct Place {
        let file: TableKey
        let row: Int
    }

    /// The delete file of a committed data file, and its rows in ascending order.
    struct Deletes: Sendable {
        var file: TableKey?
        var rows: [Int] = []
    }

    /// The rows with `_kafka_error` that were written.
    private(set) var errorCount = 0
    /// The start of the first of these errors.
    private(set) var firstError: String?
    private let table: KafkaUUID
    let generation: Int64
    private let isUpgraded: Bool
    private var random: SeededRandom
    private var open: [(partition: TablePartition, key: TableKey, writer: ParquetWriter)] = []
    private var finished: [Finished] = []

    /// Leaves room for the footer within the 64 MiB of a put.
    private static let fileBytesMax = 60 << 20
    /// Each writer has buffers of its own.
    static let openCountMax = 100
    /// Each row of a delete file repeats the path of the data file until it is compressed.
    private static let deletesPerGroup = 32_768
    /// Each commit repeats the first error.
    private static let errorBytesMax = 500

    init(table: KafkaUUID, generation: Int64, isUpgraded: Bool = true, seed: UInt64) {
        self.table = table
        self.isUpgraded = isUpgraded
        self.generation = generation
        self.random = SeededRandom(seed: seed)
    }

    convenience init(of job: TableJob, generation: Int64) {
        self.init(table: job.table.id.uuid, generation: generation, isUpgraded: job.table.isUpgraded, seed: job.seed)
    }

    /// The number of files since the last `take`.
    var count: Int { self.open.count + self.finished.count }

    var byteCount: Int {
        var count = 0
        for file in self.open { count += file.writer.byteCount }
        for file in self.finished { count += file.bytes.count }
        return count
    }

    /// Adds a row group to the file of a table partition, and returns where it begins. There must be a row.
    @discardableResult
    func write(_ buffer: RowBuffer, rows: [Int]? = nil, to partition: TablePartition) throws -> Place {
        self.noteErrors(in: buffer, rows: rows)
        let found = self.open.first { $0.partition == partition }
        if let found, found.writer.byteCount + buffer.byteCount <= Self.fileBytesMax {
            let place = Place(file: found.key, row: found.writer.rowCount)
            try found.writer.write(buffer, rows: rows)
            return place
        }
        if found != nil || self.open.count >= Self.openCountMax { self.close() }
        let (key, writer) = (self.newKey(.rows), ParquetWriter(fields: buffer.fields, isUpgraded: self.isUpgraded))
        try writer.write(buffer, rows: rows)
        self.open.append((partition, key, writer))
        return Place(file: key, row: 0)
    }

    /// Deletes more rows of a committed data file, and returns the files that leave the table.
    func delete(_ rows: [Int], of file: TableFile, besides former: Deletes, at location: TableLocation) throws
        -> [TableKey]
    {
        var all: [Int] = []
        for row in (former.rows + rows).sorted() where row != all.last { all.append(row) }
        guard all.count > former.rows.count else { return [] }
        let replaced: [TableKey] = former.file.map { [$0] } ?? []
        guard Int64(all.count) < file.rowCount else { return replaced + [file.key] }
        try self.delete(all, of: file, at: location)
        return replaced
    }

    /// Writes the delete file of a data file. The rows ascend.
    func delete(_ rows: [Int], of file: TableFile, at location: TableLocation) throws {
        let buffer = try RowBuffer(fields: ColumnField.positionDeletes)
        let writer = ParquetWriter(fields: ColumnField.positionDeletes)
        let path = location.url(of: file.key)
        for start in stride(from: 0, to: rows.count, by: Self.deletesPerGroup) {
            for row in rows[start...].prefix(Self.deletesPerGroup) {
                buffer.beginRow()
                buffer.columns[0].setString(path)
                buffer.columns[1].setLong(Int64(row))
                try buffer.endRow()
            }
            try writer.write(buffer)
            buffer.removeAll()
        }
        let written = writer.finish()
        let entry = TableFile(
            key: self.newKey(.deletes), partition: file.partition, file: written, referencedFile: file.key)
        self.finished.append(Finished(file: entry, bytes: written.bytes))
    }

    /// The rows of `file` that its delete file names, in ascending order.
    static func deletedRows(in bytes: ByteSlice, of file: TableFile) throws -> [Int] {
        let reader = try ParquetReader(bytes)
        let buffer = try RowBuffer(fields: [ColumnField.positionDeletes[1]])
        var rows: [Int] = []
        for group in 0..<reader.groupCount {
            try reader.read(group: group, into: buffer, isProjection: true)
            for index in 0..<buffer.rowCount {
                guard case .long(let row)? = buffer.columns[0].value(row: index), row < file.rowCount,
                    Int(row) > (rows.last ?? -1)
                else { throw TableWait("its positions do not fit the data file") }
                rows.append(Int(row))
            }
            buffer.removeAll()
        }
        return rows
    }

    /// Later rows go to new files, which may have other columns.
    func close() {
        for (partition, key, writer) in self.open {
            let written = writer.finish()
            self.finished.append(
                Finished(file: TableFile(key: key, partition: partition, file: written), bytes: written.bytes))
        }
        self.open = []
    }

    /// Closes all files, and hands them over.
    func take() -> [Finished] {
        self.close()
        return exchange(&self.finished, with: [])
    }

    private func noteErrors(in buffer: RowBuffer, rows: [Int]?) {
        guard let errors = buffer.column(id: KafkaColumn.error.rawValue), !errors.isEmpty else { return }
        let texts = (rows ?? Array(0..<buffer.rowCount)).compactMap {
            errors.bytes(row: $0)?.prefix(Self.errorBytesMax)
        }
        self.errorCount += texts.count
        if self.firstError == nil { self.firstError = texts.first.map { String(decoding: $0, as: UTF8.self) } }
    }

    private func newKey(_ kind: TableKey.Kind) -> TableKey {
        let id = KafkaUUID.random(using: &self.random)
        return TableKey(table: self.table, kind: kind, generation: self.generation, id: id)
    }
}
