package import Core
import Log
package import Messages
package import Raft
package import System
import Wire

/// The metadata log of a stopped node. Reading it changes no file.
package struct OfflineMetadata {
    /// The offset after the last batch that was read, and the epoch of that batch.
    package private(set) var end = OffsetAndEpoch.zero
    /// The latest voter set, committed or not; nil if the voters are static.
    package private(set) var voters: VoterSet?
    /// Whether a damaged or missing batch hides the rest of the log.
    package private(set) var isCutShort = false

    /// Calls `body` with every record of the latest snapshot and of the log after it, and with its offset and epoch.
    ///
    /// - Throws: if a file cannot be read, or the snapshot is damaged.
    package init(
        folder: String, fileSystem: FileSystemPort, _ body: (MetadataRecord, Offset, LeaderEpoch) throws -> Void
    ) throws {
        let files = try LogFiles(folder: folder, fileSystem: fileSystem)
        let scratch = CompressionScratch()
        if let id = files.snapshots.last, id.offset > 0 {
            guard try files.isSound(id) else {
                throw LogError(.corruptFile, "the snapshot \(id.fileName) is damaged")
            }
            _ = try files.forEachBatch(in: id.fileName) { bytes in
                for batch in RecordBatchSequence(bytes) {
                    for record in try self.records(in: batch, scratch) { try body(record, id.offset - 1, id.epoch) }
                }
                return true
            }
            self.end = OffsetAndEpoch(offset: id.offset, epoch: id.epoch)
        }
        let snapshot = self.end
        let first = files.segments.lastIndex { $0 <= snapshot.offset } ?? 0
        for base in files.segments[first...] where !self.isCutShort {
            let isWhole = try files.forEachBatch(in: SegmentFileName.name(base, .log)) { bytes in
                for batch in RecordBatchSequence(bytes) where batch.header.lastOffset >= snapshot.offset {
                    // An older epoch belongs to a log that a downloaded snapshot was about to replace.
                    let header = batch.header
                    guard header.baseOffset == self.end.offset, header.leaderEpoch >= self.end.epoch,
                        header.lastOffset.rawValue < .max
                    else { return false }
                    let offsets = header.baseOffset.rawValue...header.lastOffset.rawValue
                    for (offset, record) in zip(offsets, try self.records(in: batch, scratch)) {
                        try body(record, Offset(offset), header.leaderEpoch)
                    }
                    self.end = OffsetAndEpoch(offset: header.nextOffset, epoch: header.leaderEpoch)
                }
                return true
            }
            self.isCutShort = !isWhole
        }
    }

    private mutating func records(
        in batch: RecordBatchView, _ scratch: CompressionScratch
    ) throws(QuorumError) -> [MetadataRecord] {
        self.voters = try VoterRecords.sets(in: batch, scratch: scratch).last?.voters ?? self.voters
        return try MetadataBatch(batch, scratch: scratch).records
    }

    /// Writes a snapshot into an empty directory, which then is a metadata log that begins at `end`. The snapshot survives a
    /// power loss when this returns.
    package static func write(
        _ records: [MetadataRecord], voters: VoterSet, end: OffsetAndEpoch, time: Timestamp, folder: String,
        fileSystem: FileSystemPort
    ) throws(QuorumError) {
        try MetadataSnapshotPlan(
            id: SnapshotID(offset: end.offset, epoch: end.epoch),
            place: SnapshotPlace(folder: folder, fileSystem: fileSystem), voters: voters, lastContainedTimestamp: time,
            timestamp: time
        ).write(records)
    }
}
