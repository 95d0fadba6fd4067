package import ApusCore
package import KafkaPrimitives
package import KafkaRecords

/// Stands for the batches of a fetch, so that two sites can compare their logs without sending records.
package struct BatchHashes: Equatable, Sendable {
    /// In ascending order, without the empty ones.
    var batches: [Batch] = []

    package struct Batch: Equatable, Sendable {
        var baseOffset: Offset
        var endOffset: Offset
        var producer: ProducerID
        var hash: Int64
    }

    /// The limit of a fetch for a comparison.
    package static let fetchBytesMax = 1 << 20

    package init() {}

    package init(of bytes: ByteSlice, from offset: Offset, scratch: CompressionScratch) throws(RecordError) {
        for batch in try bytes.checkedBatches(from: offset, scratch: scratch) where batch.header.recordCount > 0 {
            self.batches.append(
                Batch(
                    baseOffset: batch.header.baseOffset, endOffset: batch.header.nextOffset,
                    producer: batch.header.producerID, hash: batch.copyHash))
        }
    }

    /// The hashes of a fetch, as the other site receives them.
    package static func text(of bytes: ByteSlice, from offset: Offset) throws(RecordError) -> String {
        try BatchHashes(of: bytes, from: offset, scratch: CompressionScratch()).hexadecimal
    }
}

extension RecordBatchView {
    /// The header's attributes, last offset delta and timestamps.
    private static let hashedHeader: Range<Int> = 21..<43

    /// FNV-1a of the records, and of the fields that give them their meaning. A copy has the same hash as its original.
    var copyHash: Int64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        let parts: [ByteSlice] = [self.bytes[Self.hashedHeader], self.records]
        for part in parts {
            part.withUnsafeBytes { bytes in
                for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
            }
        }
        return Int64(bitPattern: hash)
    }
}
