import Core
import Log
import Synchronization
import Tables
import Wire

/// The hash of each row's key, for the data files of keyed tables. Files never change, so no entry becomes stale. Thread-safe.
///
/// A full index takes no more files, and each round downloads those again. A round searches all files of a partition in turn,
/// so an eviction would always drop what is needed next.
final class KeyIndex: Sendable {
    typealias Hashes = [KeyHash.Value]

    private struct State {
        var files: [TopicIDPartition: [TableKey: Hashes]] = [:]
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
        self.state.withLock { $0.files[partition]?[file] }
    }

    /// Hashes the keys of a file, and keeps them if there is room. `body` gets each row group with its first row.
    func read(_ bytes: ByteSlice, of file: TableFile, in partition: TopicIDPartition, _ body: (Hashes, Int) -> Void)
        throws
    {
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
                return self.hash.value(of: key)
            }
            body(hashes, reader.rows(ofGroup: group).lowerBound)
            if mayFit { all += hashes }
            buffer.removeAll()
        }
        self.state.withLock { state in
            guard mayFit, state.rowCount + all.count <= self.rowCountMax, let known = state.files[partition],
                known[file.key] == nil
            else { return }
            state.files[partition]?[file.key] = all
            state.rowCount += all.count
        }
    }

    /// Forgets the other files of a partition.
    func keep(_ live: Set<TableKey>, of partition: TopicIDPartition) {
        self.state.withLock { state in
            for (key, hashes) in state.files[partition] ?? [:] where !live.contains(key) {
                state.files[partition]?[key] = nil
                state.rowCount -= hashes.count
            }
        }
    }

    /// From now on, the index has only the files of these partitions.
    func keep(partitions: Set<TopicIDPartition>) {
        self.state.withLock { state in
            for (partition, files) in state.files where !partitions.contains(partition) {
                state.files[partition] = nil
                for hashes in files.values { state.rowCount -= hashes.count }
            }
            for partition in partitions where state.files[partition] == nil { state.files[partition] = [:] }
        }
    }
}
