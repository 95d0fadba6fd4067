package import Core
package import Wire

/// Stands for the batches of a fetch, so that two sites can compare their logs without sending records.
package struct BatchHashes: Equatable, Sendable {
    /// In ascending order, without the empty ones.
    var batches: [Batch] = []

    package struct Batch: Equatable, Sendable {
        var baseOffset: Offset
        var endOffset: Offset
        var producer: ProducerID
        var hash: String
    }

    /// Hashes the concatenation of some bytes. It must be cryptographic, because producers choose the records, and a
    /// collision would hide a divergence.
    package typealias HashFunction = ([ByteSlice]) -> String

    /// The limit of a fetch for a comparison.
    package static let fetchBytesMax = 1 << 20

    package init() {}

    package init(of bytes: ByteSlice, from offset: Offset, scratch: CompressionScratch, hash: HashFunction)
        throws(RecordError)
    {
        for batch in try bytes.checkedBatches(from: offset, scratch: scratch) where batch.header.recordCount > 0 {
            self.batches.append(
                Batch(
                    baseOffset: batch.header.baseOffset, endOffset: batch.header.nextOffset,
                    producer: batch.header.producerID, hash: hash(batch.copiedParts)))
        }
    }
}

extension RecordBatchView {
    /// The header's attributes, last offset delta and timestamps.
    private static let hashedHeader: Range<Int> = 21..<43

    /// The records, and the fields that give them their meaning. They are the same in a copy and its original.
    var copiedParts: [ByteSlice] { [self.bytes[Self.hashedHeader], self.records] }
}
