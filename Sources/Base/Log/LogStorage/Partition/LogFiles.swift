package import Core
package import System
import Wire

/// Reads the files of a log that is not open. Unlike opening the log, it repairs and changes nothing. Blocks on the disk.
package struct LogFiles {
    /// Where a log ends once it is recovered.
    package struct End: Hashable, Sendable {
        package var offset: Offset
        /// The epoch of the last batch, or a later one in which the replica was leader without writing.
        package var epoch: LeaderEpoch
        /// The highest id in the batches that were read; negative if none has one.
        package var producerID: ProducerID
    }

    /// The completed snapshots of a metadata log, ascending.
    package let snapshots: [SnapshotID]
    /// The base offsets of the segments, ascending.
    package let segments: [Offset]
    private let folder: String
    private let fileSystem: FileSystemPort

    package init(folder: String, fileSystem: FileSystemPort) throws(LogError) {
        let names = try LogError.storage { () throws(FileSystemError) in try fileSystem.list(folder) }
            .filter { !$0.isDirectory }.map(\.name)
        self.folder = folder
        self.fileSystem = fileSystem
        self.snapshots = names.compactMap { SnapshotID(fileName: $0) }.sorted()
        self.segments = names.compactMap { SegmentFileName.parse($0) }.filter { $0.kind == .log }.map(\.offset).sorted()
    }

    /// Finds the end of a partition's log, which is before its first damaged batch.
    ///
    /// - Parameter recoveryPoint: the offset from which checksums are verified; nil after a clean shutdown.
    package func end(recoveryPoint: Offset?) throws -> End {
        let verified = recoveryPoint ?? Offset(.max)
        var first = self.segments.lastIndex { $0 <= verified } ?? 0
        // The epoch of the last batch is in the last segment that has one.
        while first > 0, try self.open(SegmentFileName.name(self.segments[first], .log)).size == 0 { first -= 1 }
        var end = End(offset: 0, epoch: .unknown, producerID: ProducerID(-1))
        for base in self.segments[first...] {
            end.offset = max(end.offset, base)
            let isWhole = try self.scan(SegmentFileName.name(base, .log)) { batch, file in
                if batch.lastOffset >= verified, try !batch.hasValidChecksum(in: file) { return false }
                end.offset = Offset(batch.lastOffset.rawValue.addingClamped(1))
                end.epoch = max(end.epoch, batch.leaderEpoch)
                end.producerID = max(end.producerID, batch.header?.producerID ?? end.producerID)
                return true
            }
            guard isWhole else { break }
        }
        let epochs = try LogError.storage { () throws(FileSystemError) in
            try LeaderEpochCheckpoint.read(folder: self.folder, self.fileSystem)
        }
        // A log that has left its batches to the object store has only its checkpoint. In any other empty log, earlier
        // epochs are left over from a skip that a crash has interrupted.
        let isInStore = try end.epoch == .unknown && self.hasStoredRecords(before: end.offset)
        let listed = epochs?.entries.last { $0.startOffset == end.offset || (isInStore && $0.startOffset < end.offset) }
        end.epoch = max(end.epoch, listed?.epoch ?? .unknown)
        return end
    }

    /// Calls `body` with the bytes of each batch of a segment or a snapshot, until it returns false or a batch is damaged.
    ///
    /// - Returns: whether it has reached the end of the file.
    package func forEachBatch(in name: String, _ body: (ByteSlice) throws -> Bool) throws -> Bool {
        try self.scan(name) { batch, file in
            guard batch.header != nil, try batch.hasValidChecksum(in: file) else { return false }
            return try body(try file.readSlice(at: Int64(batch.position), count: batch.size))
        }
    }

    /// Whether a snapshot has only valid batches, from its header to its footer.
    package func isSound(_ snapshot: SnapshotID) throws(LogError) -> Bool {
        let (file, size) = try self.open(snapshot.fileName)
        return try SnapshotWriter.isSound(file, size: size)
    }

    private func hasStoredRecords(before offset: Offset) throws -> Bool {
        try self.fileSystem.attributes("\(self.folder)/\(StoreMark.name)") != nil
            && RestartOffset.read(folder: self.folder, self.fileSystem) < offset
    }

    private func scan(_ name: String, _ body: (StoredBatch, OpenFile) throws -> Bool) throws -> Bool {
        let (file, size) = try self.open(name)
        var cursor = StoredBatchCursor(file: file, from: 0, to: size)
        do {
            while let batch = try cursor.next() {
                guard try body(batch, file) else { return false }
            }
            return true
        } catch let error as LogError where error.code == .corruptBatch {
            return false
        }
    }

    private func open(_ name: String) throws(LogError) -> (file: OpenFile, size: Int) {
        try LogError.storage { () throws(FileSystemError) in
            let file = try self.fileSystem.open("\(self.folder)/\(name)", .readOnly)
            return (file, Int(try file.size()))
        }
    }
}
