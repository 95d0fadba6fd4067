import Core
import Log
import Synchronization
import Tables
import Wire

/// The hash of each row's key, for the data files of keyed tables. Files never change, so an entry becomes stale only
/// when the schemas of the keys change. Thread-safe.
///
/// A full index takes no more files, and each round downloads those again. A round searches all files of a partition in turn,
/// so an eviction would always drop what is needed next.
final class KeyIndex: Sendable {
    typealias Hashes = [KeyHash.Value]

    private struct Entry {
        var files: [TableKey: Hashes] = [:]
        /// The schemas with which the keys were hashed; nil for their bytes.
        var schemaIDs: [Int32]?
    }

    private struct State {
        var partitions: [TopicIDPartition: Entry] = [:]
        var rowCount = 0
    }

    let hash: KeyHash
    private let rowCountMax: Int
    private let state = Mutex(State())

    init(hash: KeyHash, bytesMax: Int) {
        self.hash = hash
        self.rowCountMax = bytesMax / MemoryLayout<KeyHash.Value>.stride
    }

    func hashes(of file: TableKey, in partition: TopicIDPartition) -> Hashes? {
        self.state.withLock { $0.partitions[partition]?.files[file] }
    }

    /// Hashes the keys of a file, and keeps them if there is room. `body` gets each row group with its first row.
    func read(
        _ bytes: ByteSlice, of file: TableFile, in partition: TopicIDPartition, by values: KeyValues? = nil,
        _ body: (Hashes, Int) -> Void
    ) throws {
        let reader = try ParquetReader(bytes)
        guard Int64(reader.rowCount) == file.rowCount else {
            throw TableWait("it has other rows than its manifest says")
        }
        let buffer = try RowBuffer(fields: [KafkaColumn.key.field])
        let mayFit = self.state.withLock { reader.rowCount <= self.rowCountMax - $0.rowCount }
        var all = Hashes()
        if mayFit { all.reserveCapacity(reader.rowCount) }
        for group in 0..<reader.groupCount {
            try reader.read(group: group, into: buffer, isProjection: true)
            let keys = buffer.columns[0]
            let hashes: Hashes = (0..<buffer.rowCount).map { row in
                guard let key = keys.bytes(row: row) else { return KeyHash.Value.zero }
                return self.hash.value(of: key, by: values)
            }
            body(hashes, reader.rows(ofGroup: group).lowerBound)
            if mayFit { all += hashes }
            buffer.removeAll()
        }
        self.state.withLock { state in
            guard mayFit, state.rowCount + all.count <= self.rowCountMax, state.partitions[partition] != nil,
                state.partitions[partition]?.files[file.key] == nil
            else { return }
            state.partitions[partition]?.files[file.key] = all
            state.rowCount += all.count
        }
    }

    /// Forgets the other files of a partition, and all of them if its keys have other schemas now.
    func keep(_ live: Set<TableKey>, of partition: TopicIDPartition, schemaIDs: [Int32]?) {
        self.state.withLock { state in
            guard let entry = state.partitions[partition] else { return }
            for (key, hashes) in entry.files where !live.contains(key) || entry.schemaIDs != schemaIDs {
                state.partitions[partition]?.files[key] = nil
                state.rowCount -= hashes.count
            }
            state.partitions[partition]?.schemaIDs = schemaIDs
        }
    }

    /// From now on, the index has only the files of these partitions.
    func keep(partitions: Set<TopicIDPartition>) {
        self.state.withLock { state in
            for (partition, entry) in state.partitions where !partitions.contains(partition) {
                state.partitions[partition] = nil
                for hashes in entry.files.values { state.rowCount -= hashes.count }
            }
            for partition in partitions where state.partitions[partition] == nil {
                state.partitions[partition] = Entry()
            }
        }
    }
}
