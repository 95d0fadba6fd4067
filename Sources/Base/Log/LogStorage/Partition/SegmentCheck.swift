import Core
import System
import Wire

/// Checks the batches of a segment without the log's lock. Its functions block on the disk.
///
/// The checksum of a batch covers neither its base offset nor its leader epoch. A changed base offset makes the batch
/// overlap a neighbour, unless it stays within a gap. A changed epoch contradicts the log's epochs.
struct SegmentCheck: Sendable {
    /// The place between two batches, with what is known about the batch before it.
    struct Boundary: Sendable {
        var position: Int
        var offset: Offset
        var contradictsEpochs = false
    }

    private enum Anchor: Sendable {
        case known(OffsetIndexEntry?)
        case index(SegmentIndex<OffsetIndexEntry>, relativeOffset: Int64)
    }

    let log: FileSlot
    /// The offsets that its batches can have.
    let offsets: Range<Offset>
    let writtenSize: Int
    let size: Int
    private let epochs: [LeaderEpochCache.Entry]
    let lacksGoodCopy: Bool
    private let anchor: Anchor

    /// Reads no file.
    ///
    /// - Parameter offset: where the reader begins.
    init(ofSegment index: Int, in log: PartitionLog, from offset: Offset) {
        let segment = log.segments[index]
        self.log = segment.log
        self.offsets = segment.baseOffset..<max(segment.baseOffset, log.endOffset(ofSegment: index))
        self.writtenSize = segment.writtenSize
        self.size = segment.size
        self.epochs = log.epochs.entries
        self.lacksGoodCopy = segment.lacksGoodCopy
        let relative = offset - segment.baseOffset
        if let known = segment.offsetIndex.lastEntryInMemory(where: { Int64($0.relativeOffset) < relative }) {
            self.anchor = .known(known.entry)
        } else {
            self.anchor = .index(segment.offsetIndex.inFile, relativeOffset: relative)
        }
    }

    func file() throws(LogError) -> OpenFile {
        try LogError.storage { () throws(FileSystemError) in try self.log.fileAsWritten() }
    }

    func damage(at position: Int) -> LogError {
        LogError(.corruptBatch, "\(self.log.path) has a damaged batch at position \(position)")
    }

    // MARK: Batches

    /// Where the intact and whole batches end that `window` has from `start` on.
    func intactEnd(from start: Boundary, in window: inout FileWindow) throws(LogError) -> Boundary {
        var boundary = start
        while let next = try self.pass(from: boundary, in: &window) { boundary = next }
        return boundary
    }

    /// The end of the batch at `start`; nil if it is damaged or ends after the window.
    func pass(from start: Boundary, in window: inout FileWindow) throws(LogError) -> Boundary? {
        guard let batch = try window.header(at: start.position, left: window.end - start.position),
            self.fits(batch, after: start), try window.hasValidChecksum(batch)
        else { return nil }
        let end = self.boundary(after: batch)
        let hasOddEpoch = end.contradictsEpochs && !start.contradictsEpochs
        guard batch.baseOffset > start.offset || hasOddEpoch else { return end }
        var next = try window.header(at: batch.endPosition, left: window.end - batch.endPosition)
        if next == nil { next = try self.header(at: batch.endPosition) }
        guard batch.lastOffset < next?.baseOffset ?? self.offsets.upperBound else { return nil }
        // The file with the log's epochs has no checksum either. It is the culprit if a neighbour contradicts it too.
        return hasOddEpoch && next.map(self.agreesWithEpochs) != false ? nil : end
    }

    private func fits(_ batch: StoredBatch, after start: Boundary) -> Bool {
        batch.baseOffset >= start.offset && batch.lastOffset < self.offsets.upperBound
    }

    private func boundary(after batch: StoredBatch) -> Boundary {
        Boundary(
            position: batch.endPosition, offset: batch.lastOffset + 1, contradictsEpochs: !self.agreesWithEpochs(batch))
    }

    func agreesWithEpochs(_ batch: StoredBatch) -> Bool {
        let later = self.epochs.partitioningIndex { $0.startOffset > batch.lastOffset }
        return later == 0 || batch.leaderEpoch == self.epochs[later - 1].epoch || batch.leaderEpoch == .unknown
    }

    /// Nil if no written batch begins there.
    func header(at position: Int) throws(LogError) -> StoredBatch? {
        guard position >= 0, position < self.writtenSize else { return nil }
        var window = FileWindow(try self.file(), position..<min(position + RecordBatchHeader.size, self.writtenSize))
        return try window.header(at: position, left: self.writtenSize - position)
    }

    /// The first offset after `position`; nil if that is not known.
    func offset(at position: Int) throws(LogError) -> Offset? {
        position == self.size ? self.offsets.upperBound : try self.header(at: position)?.baseOffset
    }

    // MARK: Where a check begins

    /// The last indexed batch before the reader's offset. If it contradicts the index, the start of the segment.
    func indexedStart() throws(LogError) -> Boundary {
        let entry: OffsetIndexEntry?
        switch self.anchor {
        case .known(let known): entry = known
        case .index(let index, let relative):
            entry = try LogError.storage { () throws(FileSystemError) in
                try index.writtenEntries { Int64($0.relativeOffset) < relative }.last
            }
        }
        // Kafka may write one entry for several batches, with the position of the first and the offset of the last.
        guard let entry, let batch = try self.header(at: Int(entry.position)), self.fits(batch, after: self.start),
            batch.lastOffset - self.offsets.lowerBound <= Int64(entry.relativeOffset)
        else { return self.start }
        return Boundary(position: batch.position, offset: batch.baseOffset)
    }

    private var start: Boundary { Boundary(position: 0, offset: self.offsets.lowerBound) }

    /// Follows the headers from the index to `position`. Throws `corruptBatch` if they are out of order, or if a damaged
    /// batch only feigns a gap before `nextOffset`. A search may have passed the reader's records then.
    func boundary(at position: Int, before nextOffset: Offset) throws(LogError) -> Boundary {
        var boundary = try self.indexedStart()
        if boundary.position > position { boundary = self.start }
        let file = try self.file()
        var cursor = StoredBatchCursor(file: file, from: boundary.position, to: position)
        while let batch = try cursor.next() {
            guard self.fits(batch, after: boundary) else { throw self.damage(at: batch.position) }
            boundary = self.boundary(after: batch)
            if batch.endPosition == position, boundary.offset < nextOffset, try !batch.hasValidChecksum(in: file) {
                throw self.damage(at: batch.position)
            }
        }
        return boundary
    }
}

/// Reads a part of a file from front to back, through a buffer that stays in the processor's cache. A file in memory
/// needs the buffer only for a header in two pieces.
struct FileWindow {
    private static let bytesMax = 128 << 10

    let end: Int
    private let file: OpenFile
    private let storage: ByteStorage
    /// Reads begin at multiples of it, in the file and in memory.
    private let alignment: Int
    /// The file, if it is in memory.
    private let held: HeldFile?
    /// The positions in the file that are at hand, and the address of the first: in `buffer` or in `held`.
    private var buffered = 0..<0
    private var start: UnsafeRawPointer?

    /// - Parameter sparesCache: whether bytes that are not in the page cache stay out of it.
    init(_ file: OpenFile, _ positions: Range<Int>, sparesCache: Bool = false) {
        self.file = file
        self.end = positions.upperBound
        self.alignment = sparesCache ? OpenFile.blockBytes : 1
        self.held = file.isInMemory ? file as? HeldFile : nil
        let bytesMax = self.held == nil ? Self.bytesMax : RecordBatchHeader.size
        self.storage = ByteStorage(capacity: min(positions.count, bytesMax) + 2 * self.alignment)
    }

    private var buffer: UnsafeMutableRawPointer {
        self.storage.base + (self.alignment - Int(UInt(bitPattern: self.storage.base) % UInt(self.alignment)))
    }

    /// The bytes from `position` on: at least `count`, unless the window or the file ends before.
    private mutating func bytes(at position: Int, atLeast count: Int) throws(LogError) -> UnsafeRawBufferPointer {
        if position < self.buffered.lowerBound || min(position + count, self.end) > self.buffered.upperBound {
            try self.move(to: position, atLeast: count)
        }
        return UnsafeRawBufferPointer(
            start: self.start.map { $0 + (position - self.buffered.lowerBound) },
            count: max(0, self.buffered.upperBound - position))
    }

    private mutating func move(to position: Int, atLeast count: Int) throws(LogError) {
        if let piece = self.held?.piece(from: position), piece.count >= count {
            self.buffered = position..<min(position + piece.count, self.end)
            self.start = piece.baseAddress
            return
        }
        let first = position - position % self.alignment
        let room = UnsafeMutableRawBufferPointer(
            start: self.buffer, count: min(self.storage.capacity - self.alignment, self.end - first))
        let (file, isDirect) = (self.file, self.alignment > 1)
        let length = try LogError.storage { () throws(FileSystemError) in
            try isDirect ? file.readUncached(into: room, at: Int64(first)) : file.read(into: room, at: Int64(first))
        }
        self.buffered = first..<first + length
        self.start = UnsafeRawPointer(self.buffer)
    }

    /// Nil unless a batch of at most `left` bytes begins at `position`.
    mutating func header(at position: Int, left: Int) throws(LogError) -> StoredBatch? {
        guard position < self.end else { return nil }
        let bytes = try self.bytes(at: position, atLeast: RecordBatchHeader.size)
        guard let start = bytes.baseAddress else { return nil }
        do throws(LogError) {
            return try StoredBatch(at: start, available: bytes.count, left: left, position: position)
        } catch {
            // The caller knows whether a batch must be there.
            return nil
        }
    }

    mutating func hasValidChecksum(_ batch: StoredBatch) throws(LogError) -> Bool {
        guard let header = batch.header else { return try batch.hasValidChecksum(in: self.file) }
        var checksum: UInt32 = 0
        var position = batch.position + RecordBatchHeader.checksummedStart
        while position < batch.endPosition {
            let piece = try self.bytes(at: position, atLeast: 1).prefix(batch.endPosition - position)
            guard !piece.isEmpty else { return false }
            checksum = CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: piece), continuing: checksum)
            position += piece.count
        }
        return checksum == header.crc
    }
}
