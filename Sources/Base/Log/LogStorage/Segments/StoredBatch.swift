import Core
import System
import Wire

/// The position and header of a batch in a segment. A message of format 0 or 1 is treated as a batch.
struct StoredBatch: Hashable, Sendable {
    /// Position of the first byte in the file.
    var position: Int
    /// Length in bytes, header included.
    var size: Int
    var baseOffset: Offset
    /// Inclusive.
    var lastOffset: Offset
    var maxTimestamp: Timestamp
    var leaderEpoch: LeaderEpoch
    /// The header; nil for a message of an old format.
    var header: RecordBatchHeader?

    init(_ header: RecordBatchHeader, position: Int) {
        self.position = position
        self.size = header.sizeInBytes
        self.baseOffset = header.baseOffset
        self.lastOffset = header.lastOffset
        // In an empty batch, the timestamp belongs to a removed record.
        self.maxTimestamp = header.recordCount > 0 ? header.maxTimestamp : .none
        self.leaderEpoch = header.leaderEpoch
        self.header = header
    }

    /// A message of format 0 or 1. In format 1 the timestamp is at byte 18.
    private init(legacy bytes: UnsafeRawPointer, size: Int, position: Int) {
        self.position = position
        self.size = size
        self.baseOffset = Offset(Int64(bigEndian: bytes.loadUnaligned(as: Int64.self)))
        self.lastOffset = self.baseOffset
        let hasTimestamp = bytes.load(fromByteOffset: 16, as: Int8.self) == 1
        let timestamp = bytes.loadUnaligned(fromByteOffset: 18, as: Int64.self)
        self.maxTimestamp = hasTimestamp ? Timestamp(Int64(bigEndian: timestamp)) : .none
        self.leaderEpoch = .unknown
        self.header = nil
    }

    /// Position after the last byte.
    var endPosition: Int { self.position + self.size }

    /// The number of bytes needed to determine the length and format of a batch.
    static let frameSize = 17
    /// The minimum length of a message of an old format after the length field.
    private static let legacyLengthMin = 14
    /// The number of bytes that are read of a message of an old format.
    static let legacyFrontSize = 26

    /// Reads the batch at `bytes`. `available` bytes can be read, and the file has `left` more bytes.
    ///
    /// Returns nil if more bytes must be read. Throws `corruptBatch` if there is no complete batch.
    init?(at bytes: UnsafeRawPointer, available: Int, left: Int, position: Int) throws(LogError) {
        guard left >= Self.frameSize else { throw Self.corrupt("\(left) bytes are too short", position) }
        guard available >= Self.frameSize else { return nil }
        let length = Int(Int32(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: Int32.self)))
        let size = length + RecordBatchHeader.lengthPrefixSize
        let magic = bytes.load(fromByteOffset: 16, as: Int8.self)
        guard size <= left else { throw Self.corrupt("size \(size) exceeds the \(left) bytes present", position) }
        switch magic {
        case 0, 1:
            guard length >= Self.legacyLengthMin else { throw Self.corrupt("length \(length)", position) }
            guard available >= min(size, Self.legacyFrontSize) else { return nil }
            guard magic == 0 || size >= Self.legacyFrontSize else { throw Self.corrupt("length \(length)", position) }
            self.init(legacy: bytes, size: size, position: position)
        case RecordBatchHeader.currentMagic:
            guard size >= RecordBatchHeader.size else { throw Self.corrupt("length \(length)", position) }
            guard available >= RecordBatchHeader.size else { return nil }
            self.init(RecordBatchHeader(reading: bytes), position: position)
            guard self.lastOffset >= self.baseOffset, self.baseOffset >= 0 else {
                throw Self.corrupt("offsets \(self.baseOffset) to \(self.lastOffset)", position)
            }
        default:
            throw Self.corrupt("format \(magic)", position)
        }
    }

    private static func corrupt(_ message: String, _ position: Int) -> LogError {
        LogError(.corruptBatch, "invalid batch at position \(position): \(message)")
    }
}

/// Iterates over the batch headers in a part of a file without reading the records.
struct StoredBatchCursor: ~Copyable {
    private let file: OpenFile
    private let storage: ByteStorage
    /// The contents of `storage`: `bufferCount` bytes from `bufferStart` of the file.
    private var bufferStart = 0
    private var bufferCount = 0
    /// Position of the next batch.
    private(set) var position: Int
    let endPosition: Int

    /// One read covers the data between two index entries at the default interval.
    private static let bufferSize = 4608

    init(file: OpenFile, from position: Int, to endPosition: Int) {
        self.file = file
        self.storage = ByteStorage(capacity: Self.bufferSize)
        self.position = position
        self.endPosition = endPosition
    }

    /// The next batch; nil at the end. Throws `corruptBatch` for an invalid batch, and does not advance then.
    mutating func next() throws(LogError) -> StoredBatch? {
        guard self.position < self.endPosition else { return nil }
        for _ in 0..<2 {
            let skip = self.position - self.bufferStart
            if skip >= 0, skip < self.bufferCount {
                let batch = try StoredBatch(
                    at: self.storage.base + skip, available: self.bufferCount - skip,
                    left: self.endPosition - self.position, position: self.position)
                if let batch {
                    self.position = batch.endPosition
                    return batch
                }
            }
            try self.fill()
        }
        throw LogError(.corruptBatch, "the file ends at \(self.bufferStart + self.bufferCount), within a header")
    }

    private mutating func fill() throws(LogError) {
        let buffer = UnsafeMutableRawBufferPointer(start: self.storage.base, count: Self.bufferSize)
        let (file, position) = (self.file, self.position)
        self.bufferCount = try LogError.storage { () throws(FileSystemError) in
            try file.read(into: buffer, at: Int64(position))
        }
        self.bufferStart = position
    }
}

extension StoredBatch {
    /// The size of the parts in which a checksum is computed.
    private static let checksumPiece = 256 * 1024
    /// The end of the checksum of an old message, where the checksummed part begins.
    private static let legacyChecksumPosition = 12

    /// Whether the checksum in the header matches the header that was read and the records in the file.
    func hasValidChecksum(in file: OpenFile) throws(LogError) -> Bool {
        guard let header = self.header else { return try self.hasValidLegacyChecksum(in: file) }
        var checksum = header.checksum
        let isWhole = try self.readPieces(of: file, from: RecordBatchHeader.size) {
            checksum = CRC32C.checksum(of: $0, continuing: checksum)
        }
        return isWhole && checksum == header.crc
    }

    private func hasValidLegacyChecksum(in file: OpenFile) throws(LogError) -> Bool {
        let position = Int64(self.position + Self.legacyChecksumPosition)
        let named = try LogError.storage { () throws(FileSystemError) in try file.readSlice(at: position, count: 4) }
        var checksum: UInt32 = 0
        let isWhole = try self.readPieces(of: file, from: Self.legacyChecksumPosition + 4) {
            checksum = CRC32.checksum(of: $0, continuing: checksum)
        }
        guard isWhole, named.count == 4 else { return false }
        return checksum == UInt32(bigEndian: named.withUnsafeBytes { $0.loadUnaligned(as: UInt32.self) })
    }

    /// Calls `body` with the bytes of the batch from `start` on, in parts. Returns false if the file ends before.
    private func readPieces(
        of file: OpenFile, from start: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) throws(LogError) -> Bool {
        var position = self.position + start
        let storage = ByteStorage(capacity: min(Self.checksumPiece, self.endPosition - position))
        while position < self.endPosition {
            let wanted = min(storage.capacity, self.endPosition - position)
            let buffer = UnsafeMutableRawBufferPointer(start: storage.base, count: wanted)
            let count = try LogError.storage { () throws(FileSystemError) in
                try file.read(into: buffer, at: Int64(position))
            }
            guard count == wanted else { return false }
            body(UnsafeRawBufferPointer(buffer))
            position += count
        }
        return true
    }
}

extension RecordBatchHeader {
    /// The checksum of the header, with which the checksum of the batch begins.
    var checksum: UInt32 {
        withUnsafeTemporaryAllocation(byteCount: Self.size, alignment: 8) { bytes in
            guard let start = bytes.baseAddress else { preconditionFailure("a header has bytes") }
            self.write(to: start)
            return CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[Self.checksummedStart...]))
        }
    }
}
