/// A record batch of format 2 in borrowed memory: the decoded header and the stored records.
///
/// Only the length was checked. Use `hasValidChecksum` and `BatchValidator` to validate the batch.
package struct RecordBatchView: Sendable {
    package let header: RecordBatchHeader
    /// The whole batch including its header.
    package let bytes: ByteSlice

    /// Reads the batch at the start of `bytes` and ignores what follows.
    ///
    /// Throws `corruptBatch` if there is no complete batch of format 2.
    package init(at bytes: ByteSlice) throws(RecordError) {
        guard bytes.count >= RecordBatchHeader.size else {
            throw RecordError(.corruptBatch, "\(bytes.count) bytes are too short for a batch")
        }
        let header = RecordBatchHeader(reading: bytes.pointer)
        guard header.magic == RecordBatchHeader.currentMagic else {
            throw RecordError(.corruptBatch, "magic \(header.magic) is not that of a record batch")
        }
        let size = header.sizeInBytes
        guard size >= RecordBatchHeader.size, size <= bytes.count else {
            throw RecordError(.corruptBatch, "batch size \(size) is invalid for \(bytes.count) bytes")
        }
        self.init(header: header, bytes: bytes[0..<size])
    }

    init(header: RecordBatchHeader, bytes: ByteSlice) {
        self.header = header
        self.bytes = bytes
    }

    package var sizeInBytes: Int { self.bytes.count }

    /// The records as stored, possibly compressed.
    package var records: ByteSlice { self.bytes[RecordBatchHeader.size..<self.bytes.count] }

    /// The checksum of the bytes.
    package func computedChecksum() -> UInt32 {
        self.bytes.withUnsafeBytes { bytes in
            CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[RecordBatchHeader.checksummedStart...]))
        }
    }

    /// Whether the checksum in the header is correct.
    package var hasValidChecksum: Bool { self.computedChecksum() == self.header.crc }
}
