import Core
package import Log
package import Messages
import Raft
import Wire

/// Writes a new snapshot record by record. Can be used on any single thread. Only `finish` blocks on the disk.
package struct MetadataSnapshotWriter: ~Copyable {
    private var file: SnapshotWriter
    private let timestamp: Timestamp
    private let scratch = CompressionScratch()
    private var nextOffset: Offset = 0
    private var pending: [MetadataRecord] = []

    /// The number of records per batch. A reader decodes a whole batch at once.
    private static let batchRecordsMax = 1000
    /// The size at which a batch ends earlier. A reader takes a very large batch for damage.
    private static let batchBytes = 1 << 20

    package var id: SnapshotID { self.file.id }

    init(
        _ file: consuming SnapshotWriter, voters: VoterSet?, lastContainedTimestamp: Timestamp, timestamp: Timestamp
    ) throws(QuorumError) {
        self.file = file
        self.timestamp = timestamp
        var header = SnapshotHeaderRecord()
        header.lastContainedLogTimestamp = lastContainedTimestamp
        let voterRecords = voters.map { VoterRecords.records(of: $0, isFirst: true) } ?? []
        try self.write(control: [(.snapshotHeader, header.encoded(version: 0))] + voterRecords)
    }

    /// Appends a metadata record.
    package mutating func append(_ record: MetadataRecord) throws(QuorumError) {
        self.pending.append(record)
        if self.pending.count == Self.batchRecordsMax { try self.writePending() }
    }

    /// Completes the snapshot. When this returns, the snapshot survives a power loss and can be passed to
    /// `snapshotFinished`.
    package consuming func finish() throws(QuorumError) {
        try self.writePending()
        try self.write(control: [(.snapshotFooter, SnapshotFooterRecord().encoded(version: 0))])
        do throws(LogError) {
            try self.file.finish()
        } catch {
            throw .storage(error)
        }
    }

    /// Discards the snapshot. It must then be passed to `snapshotAbandoned`.
    package consuming func discard() throws(QuorumError) {
        do throws(LogError) {
            try self.file.discard()
        } catch {
            throw .storage(error)
        }
    }

    private mutating func writePending() throws(QuorumError) {
        var rest = self.pending[...]
        while !rest.isEmpty {
            let count = rest.count
            let batch = try MetadataBatchBuilding.batch(
                taking: &rest, bytes: Self.batchBytes, at: self.nextOffset, epoch: self.file.id.epoch,
                timestamp: self.timestamp, scratch: self.scratch)
            try self.write(batch, recordCount: count - rest.count)
        }
        self.pending.removeAll(keepingCapacity: true)
    }

    private mutating func write(control records: [MetadataBatchBuilding.Control]) throws(QuorumError) {
        try self.write(
            MetadataBatchBuilding.batch(
                control: records, at: self.nextOffset, epoch: self.file.id.epoch, timestamp: self.timestamp,
                scratch: self.scratch),
            recordCount: records.count)
    }

    private mutating func write(_ batch: ByteSlice, recordCount: Int) throws(QuorumError) {
        do throws(LogError) {
            try self.file.append(batch)
        } catch {
            throw .storage(error)
        }
        self.nextOffset += Int64(recordCount)
    }
}
