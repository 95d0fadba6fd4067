package import Core
package import Log
package import Messages
import Raft
import Wire

/// The metadata on the disk of a node, including records that may be uncommitted.
package enum StoredMetadata {
    private static let pieceBytes = 1 << 20

    /// Calls `body` with every batch, starting with the latest snapshot. Blocks on the disk.
    ///
    /// - Returns: the offset after the last batch.
    package static func forEachBatch(
        in log: MetadataLog, _ body: (MetadataBatch) throws(QuorumError) -> Void
    ) throws(QuorumError) -> Offset {
        var offset = log.log.logStartOffset
        if let id = log.latestSnapshot, id.offset > 0 {
            try MetadataSnapshot(id: id, log: log).forEachBatch(body)
            offset = id.offset
        }
        let scratch = CompressionScratch()
        return try self.scan(log, from: offset) { (batch) throws(QuorumError) in
            try body(try MetadataBatch(batch, scratch: scratch))
        }
    }

    /// Appends a record to the log of an only voter whose driver is yet to be created. It survives a power loss when this
    /// returns.
    package static func append(
        _ record: MetadataRecord, epoch: LeaderEpoch, to log: MetadataLog, now: Timestamp
    ) throws(QuorumError) {
        var records: ArraySlice<MetadataRecord> = [record]
        let batch = try MetadataBatchBuilding.batch(
            taking: &records, bytes: self.pieceBytes, at: log.log.logEndOffset, epoch: epoch, timestamp: now,
            scratch: CompressionScratch())
        do throws(LogError) {
            _ = try log.log.appendAsFollower(batch, now: now)
            try log.log.flush()
        } catch {
            throw .storage(error)
        }
    }

    /// The voter sets of the latest snapshot and the log after it. Blocks on the disk.
    static func voterHistory(in log: MetadataLog) throws(QuorumError) -> VoterHistory {
        var history = VoterHistory()
        if let id = log.latestSnapshot {
            history = VoterHistory(
                snapshotID: OffsetAndEpoch(id), voters: try MetadataSnapshot(id: id, log: log).voters())
        }
        let start = log.latestSnapshot?.offset ?? 0
        let scratch = CompressionScratch()
        var expected = start
        _ = try self.scan(log, from: start) { (batch) throws(QuorumError) in
            // Damage could also hide a control batch.
            let base = batch.header.baseOffset
            guard batch.hasValidChecksum, base == expected || (base < start && expected == start) else {
                throw .records(RecordError(.corruptBatch, "the metadata log is damaged at offset \(expected)"))
            }
            expected = batch.header.nextOffset
            for entry in try VoterRecords.sets(in: batch, scratch: scratch) where entry.offset >= start {
                history.append(entry)
            }
        }
        return history
    }

    /// Calls `body` with every batch of the log from `start` on, and returns the offset after the last one.
    private static func scan(
        _ log: MetadataLog, from start: Offset, _ body: (RecordBatchView) throws(QuorumError) -> Void
    ) throws(QuorumError) -> Offset {
        var offset = start
        while offset < log.log.logEndOffset {
            let before = offset
            for batch in RecordBatchSequence(try self.piece(of: log, from: offset))
            where batch.header.nextOffset > offset {
                try body(batch)
                offset = batch.header.nextOffset
            }
            guard offset > before else {
                throw .records(RecordError(.corruptBatch, "cannot read the metadata log at offset \(offset)"))
            }
        }
        return offset
    }

    private static func piece(of log: MetadataLog, from offset: Offset) throws(QuorumError) -> ByteSlice {
        do throws(LogError) {
            let read = try log.log.read(
                from: offset, maxBytes: self.pieceBytes, minOneBatch: true, endOffset: log.log.logEndOffset)
            return try read.region?.contents() ?? .empty
        } catch {
            throw .storage(error)
        }
    }
}
