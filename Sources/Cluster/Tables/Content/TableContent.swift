import Core
import Metadata
import Wire

/// A table as one metadata file describes it, with the files of the current snapshot.
struct TableContent: Sendable {
    /// Of the metadata file.
    var key: TableKey
    var metadata: TableMetadata
    var ledger: TableLedger
    var manifests: [Manifest] = []
    var files: [TableKey: File] = [:]
    /// The only delete file of each data file that has one.
    var deletes: [TableKey: TableKey] = [:]

    /// Statistics stay encoded until the manifest is rewritten, which takes far less memory.
    struct Manifest: Sendable {
        var file: ManifestFile
        /// Empty for a manifest of removed files, which is never rewritten.
        var bytes: ByteSlice
    }

    struct File: Sendable {
        /// With the statistics of partitions and offsets only, which a `TableCut` needs.
        var file: TableFile
        var sequenceNumber: Int64
        /// Nil until the file is in a manifest.
        var manifest: TableKey?
        /// The timestamp of the newest row; nil if a row has none.
        var lastTime: Timestamp?
        /// The rows with `_kafka_error`, also deleted ones.
        var errorCount: Int64 = 0

        /// The partition of the topic, in a keyed table.
        var owner: PartitionIndex? {
            guard let first = self.file.partition.values.first, case .long(let index)? = first else { return nil }
            return PartitionIndex(Int32(clamping: index))
        }
    }

    /// About what the files take on the coordinator: their manifests, their entries here, and their keys in a sweep.
    var memoryBytes: Int { self.manifests.reduce(self.files.count * 1024) { $0 + $1.bytes.count } }

    mutating func insert(_ file: TableFile, sequenceNumber: Int64, manifest: TableKey?) {
        var entry = File(file: file, sequenceNumber: sequenceNumber, manifest: manifest)
        entry.file.statistics = file.statistics.filter { $0.fieldID <= KafkaColumn.offset.rawValue }
        entry.file.splitOffsets = []
        let column = KafkaColumn.timestamp.rawValue
        if file.key.kind == .rows, file.statistics.contains(where: { $0.fieldID == column && $0.nullCount == 0 }) {
            entry.lastTime = file.longBounds(of: column).map { Timestamp($0.upperBound / 1000) }
        }
        if let errors = file.statistics.first(where: { $0.fieldID == KafkaColumn.error.rawValue }) {
            entry.errorCount = file.rowCount.subtractingClamped(errors.nullCount)
        }
        self.files[file.key] = entry
        if let target = file.referencedFile { self.deletes[target] = file.key }
    }

    mutating func insert(_ manifest: Manifest, entries: [ManifestEntry]) {
        let isLive: Bool = manifest.file.liveFileCount > 0
        self.manifests.append(isLive ? manifest : Manifest(file: manifest.file, bytes: ByteSlice.empty))
        for entry in entries where entry.status != .deleted {
            self.insert(entry.file, sequenceNumber: entry.sequenceNumber, manifest: manifest.file.key)
        }
    }

    func deleteFile(of key: TableKey) -> TableFile? { self.deletes[key].flatMap { self.files[$0]?.file } }

    func state(filesOf partitions: [PartitionIndex]) -> TableState {
        var files: [TableFile] = []
        if !partitions.isEmpty {
            let wanted = Set(partitions)
            let isKeyed = self.ledger.isKeyed
            for entry in self.files.values {
                let isOwned: Bool = entry.owner.map { wanted.contains($0) } ?? false
                if isOwned || !isKeyed { files.append(entry.file) }
            }
        }
        return TableState(
            generation: self.key.generation, location: self.metadata.location, columns: self.ledger.columns,
            spec: self.metadata.spec, positions: self.ledger.positions, files: files.sorted { $0.key < $1.key },
            keyForms: self.ledger.keyForms)
    }

    /// The newest data files, and then their delete files.
    var sample: TableMerge {
        let entries: [File] = self.files.values.filter { $0.file.key.kind == .rows }
        let newest: [File] = entries.sorted { ($0.sequenceNumber, $0.file.key) > ($1.sequenceNumber, $1.file.key) }
        return self.merge(of: newest.prefix(TableMerge.sampleCount).map { $0.file })
    }

    func merge(of files: [TableFile]) -> TableMerge {
        TableMerge(
            generation: self.key.generation, location: self.metadata.location, columns: self.ledger.columns,
            files: files + files.compactMap { self.deleteFile(of: $0.key) })
    }

    /// See `TableSummary.errorCount`.
    var errorCount: Int64 {
        var count: Int64 = 0
        for (key, entry) in self.files where entry.errorCount > 0 {
            let deletedCount: Int64 = self.deleteFile(of: key)?.rowCount ?? 0
            count += min(entry.errorCount, entry.file.rowCount - deletedCount)
        }
        return count
    }

    var summary: TableSummary {
        let files = self.files.values.map { $0.file }
        return TableSummary(
            topic: TopicID(self.key.table), metadata: self.ledger.rebuild?.former ?? self.key,
            positions: self.ledger.positions.mapValues(\.brief),
            rowCount: Self.rowCount(of: files), byteCount: files.reduce(Int64(0)) { $0.addingClamped($1.byteCount) },
            fileCount: files.count, snapshotCount: self.metadata.snapshots.count,
            committedAt: Timestamp(self.metadata.currentSnapshot?.timestampMs ?? self.metadata.updatedMs),
            skippedCount: self.ledger.skippedCount, divergedCount: self.ledger.divergedCount,
            lostAt: self.ledger.lostAt, keysMovedAt: self.ledger.keysMovedAt, doubtedAt: self.ledger.doubtedAt,
            rebuiltKey: self.ledger.rebuild == nil ? nil : self.key.description, errorCount: self.errorCount,
            firstError: self.ledger.firstError, lastErrorAt: self.ledger.lastErrorAt)
    }

    /// The rows of the data files, less those of the delete files.
    static func rowCount(of files: [TableFile]) -> Int64 {
        files.reduce(Int64(0)) {
            $1.key.kind == .rows ? $0.addingClamped($1.rowCount) : $0.subtractingClamped($1.rowCount)
        }
    }
}

/// What Iceberg has no place for. It is a property of each metadata file, so a table can continue from any of them.
package struct TableLedger: Equatable, Sendable {
    /// `apus.table` at the creation.
    var mode: String
    var partitionBy: String
    var columns: TableColumns
    var positions: [PartitionIndex: TablePosition] = [:]
    var skippedCount: Int64 = 0
    var divergedCount: Int64 = 0
    var lostAt: Timestamp?
    /// Of the topic, when the table was created.
    var firstPartitionCount: Int64 = 0
    /// See `TableSummary.keysMovedAt`.
    var keysMovedAt: Timestamp?
    /// See `TableSummary.doubtedAt`.
    var doubtedAt: Timestamp?
    /// Nil unless readers still get a former table.
    var rebuild: TableRebuild?
    /// See `TableSummary.firstError`.
    var firstError: String?
    var lastErrorAt: Timestamp?
    /// One for each type of keys.
    var keyForms: [KeyForm] = []

    /// Its value is the payload in Base64.
    static let property = "apus.state"

    var isKeyed: Bool { self.mode != TableConfig.Mode.append.rawValue }

    /// The terms of `partitionBy`, or why it cannot be parsed.
    var partitioning: (terms: [PartitionTerm], remark: String?) {
        do {
            return (try PartitionTerm.parse(self.partitionBy), nil)
        } catch {
            return ([], "\(error)")
        }
    }
}
