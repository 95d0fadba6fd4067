package import Core
package import Wire

/// Compacts the segments of a manifest in memory, with the rules of `CompactionPass`.
///
/// The driver asks for the `need`, downloads it, and passes it to `take`. It swaps each replacement into a manifest before
/// it continues, so that older values always go before their tombstones. Only one thread at a time may use it.
///
/// States: reading indexes -> collecting keys -> rewriting -> ended.
package final class RemoteCompaction {
    /// The bytes to download next.
    package struct Need: Equatable, Sendable {
        package let key: String
        /// Nil for the whole object.
        package let range: Range<Int>?
    }

    /// Segments and their compacted version.
    package struct Replacement: Sendable {
        package let sources: [ObjectID]
        /// Nil if no batch remains.
        package let object: SegmentObject?
        /// The new compacted end, with the last replacement.
        package let compactedEnd: Offset?
    }

    /// What a compaction needs to know. Created with the log's lock.
    package struct Ticket: Sendable {
        fileprivate let manifest: Manifest
        fileprivate let need: CompactionNeed
        /// The aborted transactions whose markers are not uploaded.
        fileprivate let aborted: [AbortedTransaction]
        fileprivate let configuration: LogConfiguration
        fileprivate let now: Timestamp

        package var dirtyRatio: Double { self.need.dirtyRatio }
    }

    private enum Step {
        case readIndexes(RemoteSegment)
        case collectKeys(RemoteSegment)
        /// With the ids of its group if it is the last of them.
        case rewrite(RemoteSegment, closing: [ObjectID]?)
    }

    /// The result for a group of segments so far.
    private struct Output {
        var builder: SegmentObjectBuilder
        var batches: [ByteSlice] = []
        var aborted: [AbortedTransaction] = []
        var isChanged = false
    }

    package private(set) var figures = CompactionFigures()
    private let ticket: Ticket
    private let segments: [RemoteSegment]
    private let newest: KeyOffsetMap
    private let scratch = CompressionScratch()
    /// The steps of the current state in reverse order.
    private var steps: [Step]
    private var aborted: [AbortedTransaction]
    private var keys: KeyCollector?
    private var compactor: BatchCompactor?
    private var output: Output?
    /// The end of the part whose keys are known.
    private var endOffset: Offset

    /// - Parameter secret: see `CompactionPass`.
    package init(_ ticket: Ticket, memory: CompactionMemory, secret: (UInt64, UInt64)) {
        let end = ticket.need.endOffset
        self.ticket = ticket
        self.segments = ticket.manifest.segments.filter { $0.endOffset <= end }
        self.newest = KeyOffsetMap(recordCount: end - ticket.need.dirtyStart, memory: memory, secret: secret)
        self.steps = ticket.manifest.segments.filter { $0.firstAbortedOffset ?? end < end }.map { .readIndexes($0) }
        self.aborted = ticket.aborted
        self.endOffset = end
        self.figures.keysMax = self.newest.capacity
        self.advance()
    }

    /// Nil at the end.
    package var need: Need? {
        let partition = self.ticket.manifest.partition
        switch self.steps.last {
        case nil: return nil
        case .readIndexes(let segment): return Need(key: segment.key(of: partition), range: segment.indexRange)
        case .collectKeys(let segment), .rewrite(let segment, _):
            return Need(key: segment.key(of: partition), range: nil)
        }
    }

    /// Processes the bytes for `need`. The compaction must not be used after an error.
    package func take(_ bytes: ByteSlice) throws(DamagedObject) -> Replacement? {
        guard let key = self.need?.key, let step = self.steps.popLast() else {
            preconditionFailure("nothing is needed")
        }
        self.figures.bytesRead += Int64(bytes.count)
        defer { self.advance() }
        switch step {
        case .readIndexes(let segment):
            self.aborted += try SegmentIndexes(bytes, of: segment, key: key).abortedTransactions
            return nil
        case .collectKeys(let segment):
            try Self.read(segment, bytes, key: key) { (piece) throws(LogError) in
                guard let end = try self.keys?.collect(from: piece) else { return true }
                (self.endOffset, self.steps) = (end, [])
                return false
            }
            return nil
        case .rewrite(let segment, let group):
            if self.output == nil {
                self.output = Output(builder: SegmentObjectBuilder(baseOffset: segment.baseOffset))
            }
            try Self.read(segment, bytes, key: key) { (piece) throws(LogError) in
                try self.rewrite(piece)
                return true
            }
            return group.flatMap { self.finish($0, last: segment) }
        }
    }

    /// Enters the next state that has steps, when the current one has no more.
    private func advance() {
        guard self.steps.isEmpty, self.compactor == nil else { return }
        let (aborted, dirtyStart) = (AbortedRecords(self.aborted), self.ticket.need.dirtyStart)
        if self.keys == nil {
            self.keys = KeyCollector(
                newest: self.newest, aborted: aborted, dirtyStart: dirtyStart, scratch: self.scratch)
            self.steps = self.segments.filter { $0.endOffset > dirtyStart }.reversed().map { .collectKeys($0) }
            guard self.steps.isEmpty else { return }
        }
        self.figures.keys = self.newest.count
        let configuration = self.ticket.configuration
        let rules = CompactionRules(
            now: self.ticket.now, deleteRetentionMilliseconds: configuration.deleteRetentionMilliseconds,
            endOffset: self.endOffset)
        self.compactor = BatchCompactor(rules: rules, newest: self.newest, aborted: aborted, scratch: self.scratch)
        let sources = self.segments.filter { $0.baseOffset < self.endOffset }
        let groups = SegmentGrouping.groups(
            sources.map(\.outline), segmentBytes: min(configuration.segmentBytes, RemoteSegment.batchBytesMax),
            indexBytes: .max)
        self.steps = groups.flatMap { group in
            group.map { .rewrite(sources[$0], closing: $0 + 1 == group.upperBound ? sources[group].map(\.id) : nil) }
        }.reversed()
    }

    /// Calls `body` with the batches of a whole object until it returns false.
    private static func read(
        _ segment: RemoteSegment, _ object: ByteSlice, key: String,
        _ body: (SegmentReader.Piece) throws(LogError) -> Bool
    ) throws(DamagedObject) {
        var batches = CheckedBatches(try segment.batches(in: object, key: key))
        var next = segment.baseOffset
        do throws(LogError) {
            while let piece = try batches.next() {
                guard piece.batch.baseOffset >= next, piece.batch.lastOffset < segment.endOffset else {
                    throw LogError(.corruptBatch, "it has a batch at offset \(piece.batch.baseOffset)")
                }
                next = piece.batch.lastOffset + 1
                guard try body(piece) else { return }
            }
        } catch {
            throw DamagedObject(key: key, reason: error.message)
        }
    }

    private func rewrite(_ piece: SegmentReader.Piece) throws(LogError) {
        let (header, batch) = try piece.converted(self.scratch)
        // Readers need the last batch to advance. The manifest has the producers, so they need no empty batch.
        let keepsHeader = header.nextOffset == self.ticket.need.endOffset
        var outcome: BatchCompactor.Outcome?
        if header.isControl {
            let control = try self.compactor?.control(header, batch, keepsHeader: keepsHeader)
            outcome = control?.0
            if let aborted = control?.1 { self.output?.aborted.append(aborted) }
        } else {
            outcome = try self.compactor?.data(header, batch, keepsHeader: keepsHeader)
        }
        switch outcome ?? .stays {
        case .stays:
            try self.output?.builder.add(piece.batch)
            self.output?.batches.append(piece.slice)
        case .goes:
            self.output?.isChanged = true
        case .isReplaced(let bytes):
            try self.output?.builder.add(StoredBatch(RecordBatchHeader(reading: bytes.pointer), position: 0))
            self.output?.batches.append(bytes)
            self.output?.isChanged = true
        }
    }

    /// Nil if there is nothing to tell the manifest.
    private func finish(_ group: [ObjectID], last: RemoteSegment) -> Replacement? {
        guard var output = self.output.take() else { return nil }
        let compactedEnd = self.steps.isEmpty ? self.endOffset : nil
        guard output.isChanged || group.count > 1 else {
            return compactedEnd.map { Replacement(sources: [], object: nil, compactedEnd: $0) }
        }
        guard !output.batches.isEmpty else {
            return Replacement(sources: group, object: nil, compactedEnd: compactedEnd)
        }
        var writer = ByteWriter(capacity: output.builder.entry.batchBytes)
        for batch in output.batches { writer.writeRaw(batch) }
        let object = output.builder.finish(batches: writer.finish(), aborted: output.aborted, time: last.newestTime)
        self.figures.bytesWritten += Int64(object.entry.batchBytes)
        return Replacement(sources: group, object: object, compactedEnd: compactedEnd)
    }
}

extension RemoteSegment {
    fileprivate var outline: SegmentOutline {
        SegmentOutline(
            baseOffset: self.baseOffset, endOffset: self.endOffset, size: self.batchBytes, newestTime: self.recordTime,
            firstTimestamp: self.firstTimestamp)
    }
}

extension PartitionLog {
    /// Prepares the compaction of the segments of `manifest`; nil if it is not due. Uses no file.
    ///
    /// As in a local log, the records of the active segment are left alone.
    package func prepareCompaction(
        of manifest: Manifest, lastStableOffset: Offset, now: Timestamp
    ) -> RemoteCompaction.Ticket? {
        guard self.configuration.cleanupPolicy.contains(.compact), self.segments[0].baseOffset <= manifest.endOffset
        else { return nil }
        let rest = SegmentOutline(baseOffset: manifest.endOffset, endOffset: manifest.endOffset, size: 0)
        let limits = CompactionNeed.Limits(
            compactedEnd: manifest.compactedEnd, logStartOffset: manifest.logStartOffset,
            untouchableOffset: min(lastStableOffset, self.active.baseOffset))
        let need = CompactionNeed(
            manifest.segments.map(\.outline) + [rest], limits, configuration: self.configuration, now: now)
        guard need.isDue else { return nil }
        self.compactedGapsEnd = max(self.compactedGapsEnd, need.endOffset)
        return RemoteCompaction.Ticket(
            manifest: manifest, need: need,
            aborted: self.abortedTransactions(from: manifest.endOffset, to: need.endOffset),
            configuration: self.configuration, now: now)
    }
}
