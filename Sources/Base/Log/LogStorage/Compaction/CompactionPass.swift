package import Core
import System
import Wire

/// The result of a step.
package struct CompactionProgress: Sendable {
    /// Bytes read and written.
    package var bytes = 0
    /// Pass it to `PartitionLog.replace` with the log's lock before the next step.
    package var replacement: SegmentReplacement?
    package var isFinished = false
}

/// The totals of a compaction.
package struct CompactionFigures: Hashable, Sendable {
    package var bytesRead: Int64 = 0
    package var bytesWritten: Int64 = 0
    /// The number of keys, and the maximum for the memory.
    package var keys = 0
    package var keysMax = 0

    package init() {}
}

/// What a finished pass has compacted, for `PartitionLog.complete`.
package struct CompactionOutcome: Sendable {
    let ticket: CompactionTicket
    let endOffset: Offset
    let ranges: [CompactedRange]
}

/// Compacts a log: collects the latest offset of every key in the dirty part, then rewrites the segments without older
/// records.
///
/// Works on closed segments and does not need the log's lock. It proceeds in steps, so that other logs get their turn
/// and the I/O rate can be limited. Only one thread at a time may use it.
///
/// States: indexing -> rewriting (all keys are known, or the memory is full) -> ended.
package final class CompactionPass {
    package let ticket: CompactionTicket
    package private(set) var figures = CompactionFigures()
    /// The start of the next pass: the end of the part whose keys were collected.
    package private(set) var endOffset: Offset

    /// The new segments that end with a gap.
    private var ranges: [CompactedRange] = []

    private enum Stage {
        /// Collecting the keys of the segment at this index.
        case indexing(Int)
        /// Rewriting a segment of a group.
        case rewriting(Range<Int>, Int)
        case ended
    }

    private var stage: Stage
    private let newest: KeyOffsetMap
    private let aborted: AbortedRecords
    private let scratch = CompressionScratch()
    private let sparesCache: Bool
    private var keys: KeyCollector
    private var compactor: BatchCompactor?
    /// The remaining groups in reverse order.
    private var groups: [Range<Int>] = []
    private var reader: SegmentReader?
    private var writer: CompactedSegmentWriter?
    /// The memory for reading, used by one reader at a time.
    private var storage: ByteStorage

    /// Smaller buffers need many system calls.
    private static let bufferSizes = 64 << 10...8 << 20

    /// - Parameter secret: prevents producers from choosing keys with equal hashes.
    package init(_ ticket: CompactionTicket, memory: CompactionMemory, secret: (UInt64, UInt64)) {
        self.ticket = ticket
        self.newest = KeyOffsetMap(
            recordCount: ticket.endOffset - ticket.dirtyStart, memory: memory, secret: secret)
        self.sparesCache = ticket.segments.reduce(0) { $0 + $1.size } > memory.cachedBytesMax
        self.aborted = AbortedRecords(ticket.aborted)
        self.keys = KeyCollector(
            newest: self.newest, aborted: self.aborted, dirtyStart: ticket.dirtyStart, scratch: self.scratch)
        self.endOffset = ticket.endOffset
        self.stage = .indexing(ticket.segments.firstIndex { $0.endOffset > ticket.dirtyStart } ?? 0)
        self.storage = ByteStorage(
            capacity: min(max(memory.bufferBytes, Self.bufferSizes.lowerBound), Self.bufferSizes.upperBound))
        self.figures.keysMax = self.newest.capacity
    }

    /// Processes about `bytesMax` bytes. All replacements have been returned when `isFinished` is true.
    ///
    /// New files have names that the log ignores when it is opened. Throws `corruptBatch` for a damaged batch; the log
    /// keeps the segments that were already replaced and is otherwise unchanged.
    package func step(bytesMax: Int) throws(LogError) -> CompactionProgress {
        var progress = CompactionProgress()
        while progress.replacement == nil, progress.bytes < bytesMax {
            switch self.stage {
            case .indexing(let index):
                try self.index(index, &progress)
            case .rewriting(let group, let index):
                try self.rewrite(group, index, &progress)
            case .ended:
                progress.isFinished = true
                return progress
            }
        }
        return progress
    }

    /// Whether the compaction is overdue, or the dirty part of the log may be growing faster than it is compacted: its keys
    /// do not fit into one pass, or it has grown during this one by a quarter of what a pass takes.
    package func isBehind(logEndOffset: Offset) -> Bool {
        self.ticket.isOverdue || self.endOffset < self.ticket.endOffset
            || logEndOffset - self.ticket.logEndOffset > Int64(self.newest.capacity / 4)
    }

    /// The result, once a step has returned `isFinished`.
    package var outcome: CompactionOutcome {
        CompactionOutcome(ticket: self.ticket, endOffset: self.endOffset, ranges: self.ranges)
    }

    /// Deletes unfinished files.
    package func discard() throws(LogError) {
        let writer = self.writer
        self.writer = nil
        self.reader = nil
        self.stage = .ended
        try writer?.removeFiles()
    }

    /// Reads the next part of a segment. Returns false at its end.
    private func readMore(of index: Int, _ progress: inout CompactionProgress) throws(LogError) -> Bool {
        if self.reader == nil {
            self.reader = try SegmentReader(
                self.ticket.segments[index], storage: self.storage, sparesCache: self.sparesCache)
        }
        let count = try self.reader?.readMore() ?? 0
        progress.bytes += count
        self.figures.bytesRead += Int64(count)
        guard count == 0 else { return true }
        if let reader = self.reader { self.storage = reader.storage }
        self.reader = nil
        return false
    }

    // MARK: - Collecting keys

    private func index(_ index: Int, _ progress: inout CompactionProgress) throws(LogError) {
        guard index < self.ticket.segments.count else { return try self.beginRewriting() }
        guard try self.readMore(of: index, &progress) else {
            self.stage = .indexing(index + 1)
            return
        }
        while let piece = try self.reader?.next() {
            guard let end = try self.keys.collect(from: piece) else { continue }
            self.endOffset = end
            return try self.beginRewriting()
        }
    }

    private func beginRewriting() throws(LogError) {
        try self.ticket.noteGaps()
        if let reader = self.reader { self.storage = reader.storage }
        self.reader = nil
        self.figures.keys = self.newest.count
        self.compactor = BatchCompactor(
            rules: CompactionRules(
                now: self.ticket.now,
                deleteRetentionMilliseconds: self.ticket.configuration.deleteRetentionMilliseconds,
                endOffset: self.endOffset),
            newest: self.newest, aborted: self.aborted, scratch: self.scratch)
        self.groups = SegmentGrouping.groups(
            self.ticket.segments.prefix { $0.baseOffset < self.endOffset }.map(\.outline),
            segmentBytes: self.ticket.configuration.segmentBytes,
            indexBytes: self.ticket.configuration.segmentIndexBytes
        ).reversed()
        self.beginGroup()
    }

    private func beginGroup() {
        if let group = self.groups.popLast() {
            self.stage = .rewriting(group, group.lowerBound)
        } else {
            self.stage = .ended
        }
    }

    // MARK: - Rewriting segments

    private func rewrite(_ group: Range<Int>, _ index: Int, _ progress: inout CompactionProgress) throws(LogError) {
        let sources = self.ticket.segments[group]
        if self.writer == nil {
            self.writer = try CompactedSegmentWriter(
                sources: sources, folder: self.ticket.folder, configuration: self.ticket.configuration,
                cache: self.ticket.cache, sparesCache: self.sparesCache)
        }
        guard index < group.upperBound else { return try self.finish(group, &progress) }
        guard try self.readMore(of: index, &progress) else {
            self.stage = .rewriting(group, index + 1)
            return
        }
        while let piece = try self.reader?.next() { try self.rewrite(piece) }
        let count = try self.writer?.write() ?? 0
        progress.bytes += count
        self.figures.bytesWritten += Int64(count)
    }

    private func rewrite(_ piece: SegmentReader.Piece) throws(LogError) {
        let (header, batch) = try piece.converted(self.scratch)
        let keepsHeader = self.keepsHeader(header)
        var outcome = BatchCompactor.Outcome.stays
        if header.isControl {
            let control = try self.compactor?.control(header, batch, keepsHeader: keepsHeader)
            if let control { outcome = control.0 }
            if let aborted = control?.1 { try self.writer?.add(aborted) }
        } else if let data = try self.compactor?.data(header, batch, keepsHeader: keepsHeader) {
            outcome = data
        }
        switch outcome {
        case .stays: try self.writer?.keep(piece.batch, piece.bytes)
        case .goes: break
        case .isReplaced(let replacement): try self.writer?.replace(piece, with: replacement)
        }
    }

    /// Whether to keep the header of a batch without records: of the latest batch of a producer, because its sequence
    /// number is needed, and at the end of the compacted part, so that consumers and followers can advance.
    private func keepsHeader(_ header: RecordBatchHeader) -> Bool {
        if header.nextOffset == self.ticket.endOffset { return true }
        return header.isLatest(of: self.ticket.producers[header.producerID])
    }

    /// Completes a segment. Its files remain listed until the next step, in case the log rejects them.
    private func finish(_ group: Range<Int>, _ progress: inout CompactionProgress) throws(LogError) {
        let sources = self.ticket.segments[group]
        guard let writer = self.writer, let last = sources.last else { return }
        let segment = try writer.finish(endOffset: last.endOffset)
        if writer.nextOffset < segment.endOffset {
            self.ranges.append(
                CompactedRange(
                    baseOffset: segment.baseOffset, segmentSize: segment.size, batchesEnd: writer.nextOffset,
                    endOffset: segment.endOffset))
        }
        progress.replacement = SegmentReplacement(
            segment: segment, sources: sources.map(\.log),
            changes: self.ticket.changes, folder: self.ticket.folder, fileSystem: self.ticket.cache.fileSystem)
        self.beginGroup()
    }

    /// The log has accepted the last replacement and owns its files.
    package func replaced() {
        self.writer = nil
    }
}
