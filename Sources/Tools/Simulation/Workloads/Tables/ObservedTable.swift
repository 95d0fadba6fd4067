import Core
import SimulatedStorage
import Tables
import Wire

/// Reads a table of bytes from the simulated store as a query engine would, but at one instant.
final class ObservedTable {
    private typealias StoredRow = (partition: PartitionIndex, row: RecordLedger.Row)

    private let objects: SimulatedObjectStore
    /// Each data file is decoded once.
    private var decoded: [TableKey: [StoredRow]] = [:]
    /// The metadata file that was read last.
    private(set) var metadata: TableKey?
    /// The live rows of its current snapshot.
    private(set) var rows: [PartitionIndex: [RecordLedger.Row]] = [:]
    /// The next offset of each partition, as the summary of that snapshot has them.
    private(set) var offsets: [PartitionIndex: Offset] = [:]
    /// The files that a query of this snapshot needs.
    private(set) var needed: [TableKey] = []

    private static let columnNames = ["partition", "offset", "epoch", "key", "raw"].map { "_kafka_\($0)" }

    init(_ objects: SimulatedObjectStore) {
        self.objects = objects
    }

    func read(_ key: TableKey) throws {
        self.metadata = key
        self.rows = [:]
        self.offsets = [:]
        self.needed = [key]
        let table = try TableMetadata(encoded: self.object(key))
        guard let snapshot = table.currentSnapshot else { return }
        for position in (snapshot.summary["apus.positions"] ?? "").split(separator: ",") {
            let numbers: [Int64] = position.split(separator: ":").compactMap { Int64($0) }
            self.offsets[PartitionIndex(Int32(numbers[0]))] = Offset(numbers[1])
        }
        self.needed.append(snapshot.manifestList)
        var entries: [ManifestEntry] = []
        for manifest in try ManifestFile.list(in: self.object(snapshot.manifestList)) {
            self.needed.append(manifest.key)
            entries += try ManifestFile.entries(in: self.object(manifest.key)).filter { $0.status != .deleted }
        }
        self.needed += entries.map { $0.file.key }
        let deleted = try self.deletedRows(in: entries, at: table.location)
        for entry in entries where entry.file.key.kind == .rows {
            let gone: Set<Int64> = deleted[entry.file.key] ?? []
            let stored = try self.storedRows(of: entry.file.key, fields: table.schema.fields)
            for (position, found) in stored.enumerated() where !gone.contains(Int64(position)) {
                self.rows[found.partition, default: []].append(found.row)
            }
        }
    }

    /// Throws if the store has lost a file of the snapshot.
    func checkFiles() throws {
        for key in self.needed { _ = try self.object(key) }
    }

    /// A position delete applies within its table partition, and not to files that are newer than itself.
    private func deletedRows(in entries: [ManifestEntry], at location: TableLocation) throws -> [TableKey: Set<Int64>] {
        var byURL: [[UInt8]: ManifestEntry] = [:]
        for entry in entries { byURL[Array(location.url(of: entry.file.key).utf8)] = entry }
        var deleted: [TableKey: Set<Int64>] = [:]
        for entry in entries where entry.file.key.kind == .deletes {
            for values in try self.values(in: entry.file.key, of: ColumnField.positionDeletes) {
                guard case .bytes(let url)? = values[0], case .long(let position)? = values[1], let target = byURL[url],
                    target.sequenceNumber <= entry.sequenceNumber, target.file.partition == entry.file.partition
                else { continue }
                deleted[target.file.key, default: []].insert(position)
            }
        }
        return deleted
    }

    private func storedRows(of key: TableKey, fields: [ColumnField]) throws -> [StoredRow] {
        if let known = self.decoded[key] { return known }
        let wanted: [ColumnField] = Self.columnNames.compactMap { name in fields.first { $0.name == name } }
        var rows: [StoredRow] = []
        for values in try self.values(in: key, of: wanted) {
            guard values.count == Self.columnNames.count, case .int(let partition)? = values[0],
                case .long(let offset)? = values[1], case .int(let epoch)? = values[2]
            else { throw Violation(.wholeTable, "\(key) has a row without partition, offset or epoch") }
            let record = KeyedLog.Record(
                offset: Offset(offset), key: Self.digest(values[3]) ?? 0, value: Self.digest(values[4]))
            let row = RecordLedger.Row(record: record, epoch: LeaderEpoch(epoch))
            rows.append((partition: PartitionIndex(partition), row: row))
        }
        self.decoded[key] = rows
        return rows
    }

    private func values(in key: TableKey, of fields: [ColumnField]) throws -> [[ColumnValue?]] {
        let reader = try ParquetReader(self.object(key))
        let buffer = try RowBuffer(fields: fields)
        for group in 0..<reader.groupCount { try reader.read(group: group, into: buffer, isProjection: true) }
        return (0..<buffer.rowCount).map { (row: Int) -> [ColumnValue?] in buffer.columns.map { $0.value(row: row) } }
    }

    private static func digest(_ value: ColumnValue?) -> UInt64? {
        guard case .bytes(let bytes)? = value else { return nil }
        return bytes.withUnsafeBytes { (raw: UnsafeRawBufferPointer) -> UInt64 in UInt64.digest(raw) }
    }

    private func object(_ key: TableKey) throws -> ByteSlice {
        guard let bytes = self.objects.object(key.description) else {
            throw Violation(.wholeTable, "the current snapshot needs \(key), which is missing")
        }
        return bytes
    }
}
