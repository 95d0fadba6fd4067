import Core
import Wire

/// Reads the batches in memory, and checks their checksums.
struct CheckedBatches {
    private let bytes: ByteSlice
    /// How many bytes of batches follow in the segment. If there are any, `bytes` may end within a batch.
    private let following: Int
    /// The position of the next batch.
    private(set) var position = 0

    init(_ bytes: ByteSlice, following: Int = 0) {
        self.bytes = bytes
        self.following = following
    }

    /// The next whole batch, or nil. Throws `corruptBatch` if it is damaged.
    mutating func next() throws(LogError) -> SegmentReader.Piece? {
        let available = self.bytes.count - self.position
        guard available > 0,
            let batch = try StoredBatch(
                at: self.bytes.pointer + self.position, available: available, left: available + self.following,
                position: self.position), batch.size <= available
        else { return nil }
        let slice = self.bytes[batch.position..<batch.endPosition]
        let bytes = UnsafeRawBufferPointer(start: slice.pointer, count: slice.count)
        guard Self.hasValidChecksum(batch, bytes) else {
            throw LogError(.corruptBatch, "the batch at offset \(batch.baseOffset) has a wrong checksum")
        }
        self.position = batch.endPosition
        return SegmentReader.Piece(batch: batch, bytes: bytes, slice: slice)
    }

    private static func hasValidChecksum(_ batch: StoredBatch, _ bytes: UnsafeRawBufferPointer) -> Bool {
        if let header = batch.header {
            return CRC32C.checksum(of: .init(rebasing: bytes[RecordBatchHeader.checksummedStart...])) == header.crc
        }
        let checksum = CRC32.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[16...]))
        return checksum == UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 12, as: UInt32.self))
    }
}
