import Core

/// Iterates over the entries of a part of a log without copying.
///
/// Stops at an incomplete entry, like at the end; `position` is the length of the complete entries. After an error the
/// position is that of the damaged entry.
package struct LogEntryScanner {
    private let bytes: ByteSlice
    /// The length of the complete entries read so far.
    package private(set) var position = 0

    /// The number of bytes needed to read the length and magic of an entry.
    package static let frameSize = 17

    package init(_ bytes: ByteSlice) {
        self.bytes = bytes
    }

    /// The next entry, or nil if there is no complete one.
    ///
    /// Throws `corruptBatch` if the length or magic is invalid.
    package mutating func next() throws(RecordError) -> LogEntry? {
        let left = self.bytes.count - self.position
        guard left >= Self.frameSize else { return nil }
        let start = self.bytes.pointer + self.position
        let length = Int(Int32(bigEndian: start.loadUnaligned(fromByteOffset: 8, as: Int32.self)))
        let magic = start.load(fromByteOffset: 16, as: Int8.self)
        switch magic {
        case 0, 1:
            return try self.legacyEntry(length: length, magic: magic, left: left)
        case RecordBatchHeader.currentMagic:
            let size = length + RecordBatchHeader.lengthPrefixSize
            guard size >= RecordBatchHeader.size else {
                throw RecordError(.corruptBatch, "batch size \(size) is smaller than a batch header")
            }
            guard size <= left else { return nil }
            let batch = RecordBatchView(
                header: RecordBatchHeader(reading: start), bytes: self.bytes[self.position..<self.position + size])
            self.position += size
            return .batch(batch)
        default:
            throw RecordError(.corruptBatch, "magic \(magic) is invalid")
        }
    }

    private mutating func legacyEntry(length: Int, magic: Int8, left: Int) throws(RecordError) -> LogEntry? {
        let size = length + RecordBatchHeader.lengthPrefixSize
        guard length >= LegacyEntry.lengthMin else {
            throw RecordError(.corruptBatch, "message length \(length) is less than \(LegacyEntry.lengthMin)")
        }
        guard size <= left else { return nil }
        let start = self.bytes.pointer + self.position
        let entry = LegacyEntry(
            offset: .init(Int64(bigEndian: start.loadUnaligned(as: Int64.self))), magic: magic,
            bytes: self.bytes[self.position..<self.position + size])
        self.position += size
        return .legacy(entry)
    }
}
