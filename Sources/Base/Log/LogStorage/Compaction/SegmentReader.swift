import Core
import System
import Wire

/// Reads a closed segment sequentially, many batches at a time.
struct SegmentReader {
    /// A complete batch in memory.
    struct Piece {
        var batch: StoredBatch
        /// Valid until `readMore`.
        var bytes: UnsafeRawBufferPointer
        /// The same bytes as a reference-counted slice.
        var slice: ByteSlice
    }

    private let file: OpenFile
    private let size: Int
    /// The offsets that the rest of the segment can have.
    private var offsets: Range<Offset>
    /// Position of the next batch in the file.
    private var position = 0
    /// `count` bytes from `start` of the file are at `origin` of the storage.
    private(set) var storage: ByteStorage
    private var origin = 0
    private var start = 0
    private var count = 0
    /// The size of a batch that was not read completely.
    private var needed = 0
    private let sparesCache: Bool

    /// - Parameters:
    ///   - storage: the read buffer. Replaced by a larger one if a batch does not fit.
    ///   - sparesCache: see `CompactionMemory.cachedBytesMax`.
    init(_ segment: ClosedSegment, storage: ByteStorage, sparesCache: Bool) throws(LogError) {
        self.sparesCache = sparesCache
        self.file = try LogError.storage { () throws(FileSystemError) in try segment.log.file() }
        self.size = segment.size
        self.offsets = segment.baseOffset..<max(segment.baseOffset, segment.endOffset)
        self.storage = storage
    }

    /// Reads the next part of the file, in whole blocks. Returns the number of bytes, 0 at the end.
    mutating func readMore() throws(LogError) -> Int {
        guard self.position < self.size else { return 0 }
        let (block, end) = (OpenFile.blockBytes, self.start + self.count)
        guard end < self.size else { throw LogError(.corruptBatch, "\(self.file.path) ends within a batch") }
        self.keepIncompleteBatch()
        // The rest of a large batch is read without the next one, which would have to be moved.
        let room = self.storage.capacity - block - self.count
        let wanted = self.needed > self.storage.capacity / 4 ? self.needed - self.count + 2 * block : room
        let buffer = UnsafeMutableRawBufferPointer(
            start: self.storage.base + self.origin + self.count,
            count: min(min(wanted, room) / block * block, self.size - end))
        let (file, sparesCache) = (self.file, self.sparesCache)
        let count = try LogError.storage { () throws(FileSystemError) in
            try sparesCache ? file.readUncached(into: buffer, at: Int64(end)) : file.read(into: buffer, at: Int64(end))
        }
        guard count == buffer.count else {
            throw LogError(.corruptBatch, "\(self.file.path) ends at \(end + count), before \(self.size)")
        }
        self.count += count
        return count
    }

    /// Moves the unused bytes to the front of a buffer with room for their batch, so that they end at an aligned address.
    private mutating func keepIncompleteBatch() {
        let (block, skip, old) = (OpenFile.blockBytes, self.position - self.start, self.storage)
        let source = old.base + self.origin + skip
        (self.start, self.count) = (self.position, self.count - skip)
        let capacity = max(self.needed, self.count) + 3 * block
        if capacity > old.capacity { self.storage = ByteStorage(capacity: capacity) }
        self.origin = (block - Int(UInt(bitPattern: self.storage.base + self.count) % UInt(block))) % block
        withExtendedLifetime(old) { (self.storage.base + self.origin).copyMemory(from: source, byteCount: self.count) }
    }

    /// The next complete batch of the last read; nil if more has to be read.
    ///
    /// Throws `corruptBatch` if the batch is invalid, so that compaction never copies damaged data. The checksum does not
    /// cover the base offset: with a wrong one, an older record of a key could replace the newest.
    mutating func next() throws(LogError) -> Piece? {
        let skip = self.position - self.start
        self.needed = 0
        guard skip < self.count else { return nil }
        let place = self.origin + skip
        let batch = try StoredBatch(
            at: self.storage.base + place, available: self.count - skip, left: self.size - self.position,
            position: self.position)
        self.needed = batch?.size ?? 0
        guard let batch, batch.size <= self.count - skip else { return nil }
        let bytes = UnsafeRawBufferPointer(start: self.storage.base + place, count: batch.size)
        if let header = batch.header {
            let checked = UnsafeRawBufferPointer(rebasing: bytes[RecordBatchHeader.checksummedStart...])
            guard CRC32C.checksum(of: checked) == header.crc else {
                throw LogError(.corruptBatch, "\(self.file.path) has a wrong checksum at position \(self.position)")
            }
        }
        guard batch.baseOffset >= self.offsets.lowerBound, batch.lastOffset < self.offsets.upperBound else {
            throw LogError(
                .corruptBatch,
                "\(self.file.path) has offsets \(batch.baseOffset) to \(batch.lastOffset) at position \(self.position)")
        }
        self.offsets = batch.lastOffset + 1..<self.offsets.upperBound
        self.position = batch.endPosition
        return Piece(
            batch: batch, bytes: bytes, slice: ByteSlice(storage: self.storage, start: place, count: batch.size))
    }
}
