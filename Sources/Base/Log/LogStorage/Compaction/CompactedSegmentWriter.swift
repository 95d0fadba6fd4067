import Core
import System
import Wire

/// Writes a compacted segment to files with the suffix `.cleaned`, and builds its indexes.
///
/// Unchanged batches are written directly from the memory into which they were read.
struct CompactedSegmentWriter {
    private let output: LogSegment
    private let configuration: LogConfiguration
    private let fileSystem: FileSystemPort
    private var gathered = GatheredBytes()
    /// New batches that were not written yet.
    private var held: [ByteSlice] = []
    /// Consecutive unchanged batches in memory.
    private var run = UnsafeRawBufferPointer(start: nil, count: 0)
    /// The number of bytes in the file.
    private var written = 0
    /// The number of bytes that were passed to the disk.
    private var writtenOut = 0
    private let sparesCache: Bool
    /// The minimum base offset of the next batch.
    private(set) var nextOffset: Offset
    /// The maximum growth over the old segments, because positions have 32 bits.
    private var growthMax: Int

    /// The disk gets the file in parts of this size, so that other writers never wait long.
    private static let pieceBytes = 2 << 20

    /// Starts a segment that replaces `sources`. Deletes the files of an earlier attempt.
    ///
    /// - Parameter sparesCache: see `CompactionMemory.cachedBytesMax`.
    init(
        sources: ArraySlice<ClosedSegment>, folder: String, configuration: LogConfiguration, cache: OpenFileCache,
        sparesCache: Bool
    ) throws(LogError) {
        try self.init(
            baseOffset: sources.first?.baseOffset ?? 0, modified: sources.last?.modified ?? .none,
            growthMax: Int(Int32.max) - sources.reduce(0) { $0 + $1.size }, folder: folder,
            configuration: configuration, cache: cache, sparesCache: sparesCache)
    }

    /// Starts a segment at `baseOffset`. Deletes the files of an earlier attempt.
    init(
        baseOffset: Offset, modified: Timestamp, growthMax: Int, folder: String, configuration: LogConfiguration,
        cache: OpenFileCache, sparesCache: Bool
    ) throws(LogError) {
        self.output = LogSegment(
            folder: folder, baseOffset: baseOffset, size: 0, created: modified, rollJitter: 0, cache: cache,
            suffix: SegmentFileName.cleanedSuffix)
        self.configuration = configuration
        self.fileSystem = cache.fileSystem
        self.sparesCache = sparesCache
        self.nextOffset = baseOffset
        self.growthMax = growthMax
        try self.removeFiles()
        let log = self.output.log
        _ = try LogError.storage { () throws(FileSystemError) in try log.create() }
    }

    /// Adds an unchanged batch. Its bytes must remain valid until `write` returns.
    mutating func keep(_ batch: StoredBatch, _ bytes: UnsafeRawBufferPointer) throws(LogError) {
        try self.note(batch)
        if let start = self.run.baseAddress, start + self.run.count == bytes.baseAddress {
            self.run = UnsafeRawBufferPointer(start: start, count: self.run.count + bytes.count)
        } else {
            self.endRun()
            self.run = bytes
        }
    }

    /// Replaces a batch. If the new batch is larger and the segment would become too large, the old batch is kept for a
    /// later pass.
    mutating func replace(_ piece: SegmentReader.Piece, with replacement: ByteSlice) throws(LogError) {
        let growth = max(0, replacement.count - piece.bytes.count)
        guard growth <= self.growthMax else { return try self.keep(piece.batch, piece.bytes) }
        self.growthMax -= growth
        self.endRun()
        try self.note(StoredBatch(RecordBatchHeader(reading: replacement.pointer), position: 0))
        self.gathered.append(replacement)
        self.held.append(replacement)
    }

    /// Adds an aborted transaction whose marker was written.
    mutating func add(_ aborted: AbortedTransaction) throws(LogError) {
        guard aborted.lastOffset > self.output.abortedTransactions.entries.last?.lastOffset ?? .unknown else {
            throw LogError(.corruptFile, "aborted transactions of \(self.output.log.path) are out of order")
        }
        let output = self.output
        try LogError.storage { () throws(FileSystemError) in try output.abortedTransactions.append(aborted) }
    }

    private mutating func note(_ batch: StoredBatch) throws(LogError) {
        guard batch.baseOffset >= self.nextOffset, self.output.relative(batch.lastOffset) != nil else {
            throw LogError(
                .corruptBatch, "batch \(batch.baseOffset) to \(batch.lastOffset) instead of \(self.nextOffset)")
        }
        self.nextOffset = batch.lastOffset + 1
        var placed = batch
        placed.position = self.output.size
        let (output, configuration) = (self.output, self.configuration)
        try LogError.storage { () throws(FileSystemError) in
            try output.appended(placed, configuration: configuration)
        }
    }

    private mutating func endRun() {
        self.gathered.append(self.run)
        self.run = UnsafeRawBufferPointer(start: nil, count: 0)
    }

    /// Writes everything to the file, which survives a power loss only after `finish`. Returns the number of bytes.
    mutating func write() throws(LogError) -> Int {
        self.endRun()
        let count = self.gathered.count
        guard count > 0 else { return 0 }
        precondition(self.written + count == self.output.size, "the size of the segment differs from the written bytes")
        let file = try self.output.openFile()
        try LogError.storage { () throws(FileSystemError) in
            try file.write(self.gathered, at: Int64(self.written))
        }
        self.gathered.removeAll()
        self.held.removeAll(keepingCapacity: true)
        self.written += count
        if self.written - self.writtenOut >= Self.pieceBytes {
            try LogError.storage { () throws(FileSystemError) in
                try file.writeOut(at: Int64(self.writtenOut), count: Int64(self.written - self.writtenOut))
            }
            self.writtenOut = self.written
            if self.sparesCache { file.evict() }
        }
        return count
    }

    /// Completes the segment. When it returns, the data of all files survives a power loss; their names do so after the
    /// directory was synchronized.
    ///
    /// - Parameter endOffset: the base offset of the next segment.
    func finish(endOffset: Offset) throws(LogError) -> ClosedSegment {
        let output = self.output
        try LogError.storage { () throws(FileSystemError) in
            if output.endsBefore(endOffset) { try output.indexLastBatch() }
            try output.close()
            if output.modified >= 0 { try output.log.file().setModified(output.modified.rawValue) }
        }
        let segment = ClosedSegment(output, endOffset: endOffset)
        try LogError.storage { () throws(FileSystemError) in
            for slot in segment.files { try slot.file().synchronize() }
        }
        return segment
    }

    /// Deletes the files of the segment, unless the log has begun to rename them: they may be the only copy of the
    /// records.
    func removeFiles() throws(LogError) {
        let output = self.output
        guard output.slots.allSatisfy({ $0.path.hasSuffix(SegmentFileName.cleanedSuffix) }) else { return }
        try LogError.storage { () throws(FileSystemError) in
            for slot in output.slots {
                slot.close()
                try self.fileSystem.removeIfPresent(slot.path)
            }
        }
    }
}
