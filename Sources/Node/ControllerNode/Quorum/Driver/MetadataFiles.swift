import Core
import Log
import Messages
import Raft
import Wire

/// What the jobs of a `QuorumDriver` do with the metadata log, its snapshots and the quorum state. Every function blocks
/// on the disk.
final class MetadataFiles: @unchecked Sendable {
    // Unchecked: only jobs use it, and the driver starts a job only after the previous job has ended. Other
    // holders of `log` use the log only before the first job, or on the single thread of a simulation.

    let log: MetadataLog
    private let scratch = CompressionScratch()
    /// The snapshot that is being downloaded.
    private var download: SnapshotWriter?

    /// The content of a snapshot.
    struct Snapshot: Sendable {
        let id: SnapshotID
        var records: [MetadataRecord] = []
        var voters: VoterSet?
    }

    /// A part of the file of a snapshot.
    struct Piece: Sendable {
        let bytes: ByteSlice
        let fileSize: Int64
    }

    /// The result of `clean`.
    struct Cleaning: Sendable {
        /// Nil if the log start offset has not changed.
        var logStartOffset: Offset?
        var removable: RemovableFiles?
    }

    init(_ log: MetadataLog) {
        self.log = log
    }

    /// The state survives a power loss when this returns.
    func write(_ state: QuorumState) throws(QuorumError) {
        try self.stored { () throws(LogError) in try self.log.write(state) }
    }

    // MARK: Changes of the log

    /// Appends a batch of this node. The batch survives `kill -9` when this returns.
    func append(_ batch: QuorumDriver.UnwrittenBatch, now: Timestamp) throws(QuorumError) {
        _ = try self.stored { () throws(LogError) in try self.log.log.appendAsFollower(batch.bytes, now: now) }
        precondition(self.log.log.logEndOffset == batch.offsets.upperBound)
    }

    /// Appends batches of the leader, which survive `kill -9` when this returns.
    ///
    /// - Returns: the log end offset; nil if a batch is damaged, and none was appended.
    func append(fetched batches: ByteSlice, now: Timestamp) throws(QuorumError) -> Offset? {
        do throws(LogError) {
            return try self.log.log.appendAsFollower(batches, now: now).logEndOffset
        } catch {
            guard error.code == .corruptBatch || error.code == .offsetsOutOfOrder else { throw .storage(error) }
            return nil
        }
    }

    /// The truncation survives a power loss when this returns.
    func truncate(to offset: Offset) throws(QuorumError) {
        try self.stored { () throws(LogError) in try self.log.truncate(to: offset) }
        precondition(self.log.log.logEndOffset == offset, "the truncation offset is within a batch")
    }

    /// Nil if all records are durable.
    func prepareFlush() throws(QuorumError) -> PartitionFlush? {
        try self.stored { () throws(LogError) in try self.log.log.prepareFlush() }
    }

    func complete(_ flush: PartitionFlush) throws(QuorumError) {
        self.log.log.completeFlush(flush)
        try self.stored { () throws(LogError) in try self.log.noteFlushed() }
    }

    // MARK: Reads of the log

    /// The first batches of `range`; nil if there are none.
    func batches(in range: Range<Offset>, bytesMax: Int) throws(QuorumError) -> ByteSlice? {
        try self.stored { () throws(LogError) in
            try self.log.log.read(
                from: range.lowerBound, maxBytes: bytesMax, minOneBatch: true, endOffset: range.upperBound
            ).region?.contents()
        }
    }

    /// Decodes at least one batch from the start of `range`.
    ///
    /// The node cannot continue without the batch. A corrupt batch is read a second time, because the error may have
    /// occurred while reading.
    func decodedBatches(in range: Range<Offset>) throws(QuorumError) -> [MetadataBatch] {
        var failure = QuorumError.storage(LogError(.corruptFile, "cannot read the records at \(range.lowerBound)"))
        for _ in 0..<2 {
            let bytes = try self.batches(in: range, bytesMax: QuorumTranslator.bytesMax) ?? .empty
            var decoded: [MetadataBatch] = []
            do throws(QuorumError) {
                for batch in RecordBatchSequence(bytes)
                where batch.header.nextOffset > decoded.last?.endOffset ?? range.lowerBound {
                    decoded.append(try MetadataBatch(batch, scratch: self.scratch))
                }
            } catch {
                failure = error
            }
            if !decoded.isEmpty { return decoded }
        }
        throw failure
    }

    // MARK: Snapshots

    func snapshot(_ id: SnapshotID) throws(QuorumError) -> Snapshot {
        let stored = MetadataSnapshot(id: id, log: self.log)
        var snapshot = Snapshot(id: id, voters: try stored.voters())
        try stored.forEachBatch { snapshot.records.append(contentsOf: $0.records) }
        return snapshot
    }

    /// Nil if the snapshot does not exist. The piece is empty if `position` is outside of the file.
    func piece(of id: SnapshotID, at position: Int64, bytesMax: Int) throws(QuorumError) -> Piece? {
        try self.stored { () throws(LogError) -> Piece? in
            guard let size = try self.log.size(of: id) else { return nil }
            guard position < size else { return Piece(bytes: .empty, fileSize: size) }
            let region = try self.log.region(of: id, position: position, maxBytes: bytesMax)
            return Piece(bytes: try region?.contents() ?? .empty, fileSize: size)
        }
    }

    /// Adds bytes to the download, which position 0 restarts. The next start deletes an incomplete download.
    func append(piece: ByteSlice, of id: SnapshotID, at position: Int64) throws(QuorumError) {
        try self.stored { () throws(LogError) in
            if position == 0 { self.download = try self.log.beginSnapshot(id) }
            try self.download?.append(piece)
        }
    }

    /// Replaces the log by the downloaded snapshot. The replacement survives a power loss when this returns.
    ///
    /// - Returns: nil if the snapshot is corrupt and was deleted.
    func installDownload(_ id: SnapshotID, now: Timestamp) throws(QuorumError) -> Snapshot? {
        guard let download = self.download.take() else { preconditionFailure("no snapshot is being downloaded") }
        do throws(LogError) {
            try download.finish()
        } catch {
            guard error.code == .corruptFile else { throw .storage(error) }
            return nil
        }
        self.log.finished(id)
        try self.stored { () throws(LogError) in try self.log.install(id, now: now) }
        return try self.snapshot(id)
    }

    /// Deletes the oldest snapshots and the records before the next snapshot while they are too large or too old. A power
    /// loss may restore them.
    func clean(_ configuration: QuorumConfiguration, now: Instant, time: Timestamp) throws(QuorumError) -> Cleaning {
        var cleaning = Cleaning()
        while self.log.snapshots.count >= 2, try self.isOldestSuperfluous(configuration, time: time) {
            // After a download, the log starts behind the oldest snapshots.
            let start = self.log.log.logStartOffset
            guard let next = self.log.snapshots.dropFirst().first(where: { $0.offset > start }) else { break }
            let hasMoved = try self.stored { () throws(LogError) in try self.log.deleteBefore(next, now: time) }
            guard hasMoved else { break }
            cleaning.logStartOffset = next.offset
        }
        cleaning.removable = self.log.log.takeRemovableFiles(now: now)
        return cleaning
    }

    private func isOldestSuperfluous(_ configuration: QuorumConfiguration, time: Timestamp) throws(QuorumError) -> Bool
    {
        let size = try self.stored { () throws(LogError) in
            var size = self.log.log.size
            for id in self.log.snapshots { size += try self.log.size(of: id) ?? 0 }
            return size
        }
        if configuration.retentionBytes >= 0, size > configuration.retentionBytes { return true }
        guard configuration.retentionMilliseconds >= 0 else { return false }
        let timestamp = try MetadataSnapshot(id: self.log.snapshots[0], log: self.log).lastContainedTimestamp()
        guard let timestamp else { return false }
        return time - timestamp > configuration.retentionMilliseconds
    }

    private func stored<Value>(_ body: () throws(LogError) -> Value) throws(QuorumError) -> Value {
        do throws(LogError) {
            return try body()
        } catch {
            throw .storage(error)
        }
    }
}
