package import Core
package import Log
import Messages
import Raft
import System
import Wire

/// A complete snapshot of the metadata, for reading.
///
/// A snapshot consists of batches like the log, with their own offsets starting with 0: a header control record, the
/// voters unless they are static, the metadata records, and a footer control record. Source: KIP-630, KIP-853.
package struct MetadataSnapshot {
    package let id: SnapshotID
    private let log: MetadataLog

    /// The maximum size of one read. If a read does not contain a complete batch, it is repeated with twice the size up
    /// to this limit. There are no longer batches.
    private static let pieceSizeMax = 64 << 20

    init(id: SnapshotID, log: MetadataLog) {
        self.id = id
        self.log = log
    }

    /// Calls `body` with each batch of records in order.
    package func forEachBatch(_ body: (MetadataBatch) throws(QuorumError) -> Void) throws(QuorumError) {
        let scratch = CompressionScratch()
        try self.scan { (batch) throws(QuorumError) in
            if !batch.header.isControl { try body(try MetadataBatch(batch, scratch: scratch)) }
            return true
        }
    }

    /// The voter set at the end of the snapshot; nil if the voters are static.
    func voters() throws(QuorumError) -> VoterSet? {
        let scratch = CompressionScratch()
        var voters: VoterSet?
        try self.scan { (batch) throws(QuorumError) in
            guard batch.hasValidChecksum else {
                throw .records(RecordError(.corruptBatch, "wrong checksum in the snapshot \(self.id)"))
            }
            voters = try VoterRecords.sets(in: batch, scratch: scratch).last?.voters ?? voters
            return batch.header.isControl
        }
        return voters
    }

    /// The append time of the last record in the snapshot; nil if its header does not contain it.
    package func lastContainedTimestamp() throws(QuorumError) -> Timestamp? {
        var timestamp: Timestamp?
        try self.scan { (batch) throws(QuorumError) in
            timestamp = Self.headerTimestamp(batch)
            return false
        }
        return timestamp
    }

    private static func headerTimestamp(_ batch: RecordBatchView) -> Timestamp? {
        do {
            var iterator = try RecordIterator(batch, scratch: CompressionScratch())
            guard let record = try iterator.next(), let key = record.key, let value = record.value,
                ControlRecordType(key: key) == .snapshotHeader
            else { return nil }
            return try SnapshotHeaderRecord(decoding: value, version: 0).lastContainedLogTimestamp
        } catch {
            // The header has an unknown version, but the snapshot is valid.
            return nil
        }
    }

    /// Calls `body` with each batch until it returns false.
    private func scan(_ body: (RecordBatchView) throws(QuorumError) -> Bool) throws(QuorumError) {
        var position: Int64 = 0
        var pieceSize = 1 << 20
        while true {
            let piece = try self.piece(at: position, count: pieceSize)
            guard piece.count > 0 else { return }
            var scanner = LogEntryScanner(piece)
            while let batch = try Self.next(&scanner) {
                guard try body(batch) else { return }
            }
            position += Int64(scanner.position)
            guard scanner.position == 0 else { continue }
            guard piece.count == pieceSize, pieceSize < Self.pieceSizeMax else {
                throw .records(RecordError(.corruptBatch, "snapshot \(self.id) is truncated at byte \(position)"))
            }
            pieceSize *= 2
        }
    }

    private func piece(at position: Int64, count: Int) throws(QuorumError) -> ByteSlice {
        do throws(LogError) {
            guard let region = try self.log.region(of: self.id, position: position, maxBytes: count) else {
                throw LogError(.corruptFile, "the snapshot \(self.id) does not exist")
            }
            return try region.contents()
        } catch {
            throw .storage(error)
        }
    }

    private static func next(_ scanner: inout LogEntryScanner) throws(QuorumError) -> RecordBatchView? {
        do throws(RecordError) {
            guard case .batch(let batch)? = try scanner.next() else { return nil }
            return batch
        } catch {
            throw .records(error)
        }
    }
}
