package import Core
package import Messages
import Wire

/// A decoded batch of the metadata log.
package struct MetadataBatch: Sendable, Equatable {
    package var baseOffset: Offset
    /// The offset after the batch.
    package var endOffset: Offset
    package var epoch: LeaderEpoch
    package var appendTimestamp: Timestamp
    package var sizeInBytes: Int
    /// Empty for a control batch, which only the quorum uses.
    package var records: [MetadataRecord]

    /// Decodes a batch. Throws if its checksum is wrong, because the disk may have corrupted it. Otherwise the metadata
    /// of this node could differ from that of the others.
    init(_ batch: RecordBatchView, scratch: CompressionScratch) throws(QuorumError) {
        guard batch.hasValidChecksum else {
            throw .records(
                RecordError(.corruptBatch, "wrong checksum in the metadata log at offset \(batch.header.baseOffset)"))
        }
        let header = batch.header
        self.baseOffset = header.baseOffset
        self.endOffset = header.nextOffset
        self.epoch = header.leaderEpoch
        self.appendTimestamp = header.maxTimestamp
        self.sizeInBytes = batch.sizeInBytes
        self.records = []
        guard !header.isControl else { return }
        for value in try Self.values(of: batch, scratch) {
            do throws(MetadataRecordError) {
                self.records.append(try MetadataRecord(decoding: value))
            } catch {
                throw .metadata(error)
            }
        }
    }

    private static func values(
        of batch: RecordBatchView, _ scratch: CompressionScratch
    ) throws(QuorumError) -> [ByteSlice] {
        do throws(RecordError) {
            var iterator = try RecordIterator(batch, scratch: scratch)
            var values: [ByteSlice] = []
            while let record = try iterator.next() { values.append(record.value ?? .empty) }
            return values
        } catch {
            throw .records(error)
        }
    }
}
