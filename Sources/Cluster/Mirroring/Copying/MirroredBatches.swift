package import Core
import Messages
package import Metadata
import Wire

/// How the batches of a source become those of one of our logs.
package struct CopyRules: Sendable {
    package var link: MirrorLink
    package var leaderEpoch: LeaderEpoch
    /// The write-ahead log of a cloud partition has no gaps, so they are filled with empty batches.
    package var fillsGaps: Bool
    /// `delete.retention.ms` of a compacted topic; nil for others.
    package var tombstoneMilliseconds: Int64?
    /// `retention.ms`; negative if records do not expire.
    package var retentionMilliseconds: Int64 = -1
    /// The producers with an open transaction at the end of our log. Only a link that has turned needs them.
    package var openProducers: [ProducerID] = []

    package init(link: MirrorLink, leaderEpoch: LeaderEpoch, fillsGaps: Bool, tombstoneMilliseconds: Int64?) {
        self.link = link
        self.leaderEpoch = leaderEpoch
        self.fillsGaps = fillsGaps
        self.tombstoneMilliseconds = tombstoneMilliseconds
    }
}

/// Batches that continue our log, in format 2, with our leader epoch and our ids for their producers.
package struct MirroredBatches: Equatable, Sendable {
    package private(set) var bytes = ByteSlice.empty
    package internal(set) var endOffset: Offset
    /// As the source has sent them, including those below its start.
    package internal(set) var recordCount = 0
    /// Whether the source lacks a record among these offsets.
    private(set) var hasHoles = false
    private(set) var hasMarkers = false
    private var pieces: [ByteSlice] = []

    /// Below the most that the object store takes as one batch.
    package static let batchBytesMax = 128 << 20
    /// Leaves room for the records after a promotion.
    private static let offsetMax = Offset(1 << 62)
    private static let fillerSpan = Int64(Int32.max)
    /// Each filler of a long gap takes a segment.
    private static let fillersMax: Int64 = 4096

    /// Takes the whole entries that end beyond `endOffset`. Batches of format 2 are changed where they are, so the answer must
    /// not be used afterwards.
    ///
    /// It ends before a damaged entry, and throws only if that is the first, or if the batch at `start` cannot be rebuilt.
    ///
    /// - Parameter start: the source's log start offset. A batch that spans it loses the records below it. Our own log
    ///   start cannot hide them, because a new leader may have the batch without knowing that start.
    init(
        _ answer: FetchResponse.PartitionData, after endOffset: Offset, start: Offset = 0, _ rules: CopyRules,
        scratch: CompressionScratch
    )
        throws(RecordError)
    {
        self.endOffset = endOffset
        let fetched = answer.bytes
        var scanner = LogEntryScanner(fetched)
        // The batches that stay where they are, and have not been added to the pieces.
        var run = 0..<0
        var open = rules.openProducers
        while true {
            let (entry, batch): (LogEntry, RecordBatchView)
            do {
                guard let next = try scanner.next() else { break }
                guard let rest = try self.continuation(next, below: answer.highWatermark, scratch: scratch) else {
                    continue
                }
                (entry, batch) = (next, rest)
            } catch {
                guard self.endOffset > endOffset else { throw error }
                break
            }
            let place = scanner.position - entry.sizeInBytes..<scanner.position
            let header = batch.header
            var trimmed: RecordBatchView?
            if header.baseOffset < start, start < header.nextOffset, !header.isControl {
                do throws(RecordError) {
                    trimmed = try Self.trim(batch, below: start, scratch: scratch)
                } catch {
                    throw RecordError(
                        .invalidRecord,
                        "the copy begins inside the batch at offset \(header.baseOffset), which cannot be rebuilt "
                            + "(\(error.message)); to give up that whole batch, delete the source's records "
                            + "below offset \(header.nextOffset)")
                }
            }
            let kept = trimmed ?? batch
            let isInPlace = if case .batch = entry { trimmed == nil } else { false }
            let needsFiller = rules.fillsGaps && header.baseOffset > self.endOffset
            if needsFiller || !isInPlace || run.upperBound != place.lowerBound {
                if !run.isEmpty { self.pieces.append(fetched[run]) }
                run = place.lowerBound..<place.lowerBound
            }
            if header.baseOffset > self.endOffset || header.recordCount <= header.lastOffsetDelta {
                self.hasHoles = true
            }
            if needsFiller { try self.fill(upTo: header.baseOffset, rules) }
            let producer = Self.producer(of: header, rules.link, open: &open)
            kept.overwrite(producerID: producer, leaderEpoch: rules.leaderEpoch)
            if isInPlace { run = run.lowerBound..<place.upperBound } else { self.pieces.append(kept.bytes) }
            self.endOffset = header.nextOffset
            self.recordCount += Int(header.recordCount)
            if header.isControl { self.hasMarkers = true }
        }
        if !run.isEmpty { self.pieces.append(fetched[run]) }
        self.join()
    }

    /// Empty batches that move the log end to `upperBound`.
    init(gap: Range<Offset>, _ rules: CopyRules) throws(RecordError) {
        self.endOffset = rules.fillsGaps ? gap.lowerBound : gap.upperBound - 1
        precondition(gap.contains(self.endOffset), "a filler begins outside of its gap")
        self.hasHoles = true
        try self.fill(upTo: gap.upperBound, rules)
        self.join()
    }

    /// A part of other batches.
    init(_ bytes: ByteSlice, endOffset: Offset, recordCount: Int) {
        self.bytes = bytes
        self.endOffset = endOffset
        self.recordCount = recordCount
    }

    /// - Parameter parts: at least one, each continuing the one before.
    init(joining parts: [MirroredBatches]) {
        self.endOffset = parts[parts.count - 1].endOffset
        self.recordCount = parts.reduce(0) { $0 + $1.recordCount }
        self.pieces = parts.map(\.bytes)
        self.join()
    }

    /// Our id for the producer of a batch. A failback can cut off the marker of a transaction. The rest of that transaction
    /// then comes from the source, and must get the id under which the transaction is open here.
    private static func producer(of header: RecordBatchHeader, _ link: MirrorLink, open: inout [ProducerID])
        -> ProducerID
    {
        let usual = link.producerID(of: header.producerID)
        guard header.isTransactional, !open.contains(usual),
            let index = open.firstIndex(where: { link.isSameProducer($0, header.producerID) })
        else { return usual }
        return header.isControl ? open.remove(at: index) : open[index]
    }

    /// The checked part of an entry that our log lacks; nil if there is none.
    private func continuation(_ entry: LogEntry, below highWatermark: Offset, scratch: CompressionScratch)
        throws(RecordError) -> RecordBatchView?
    {
        if case .legacy(let message) = entry, message.offset < self.endOffset { return nil }
        let batch = try entry.asBatch(scratch: scratch)
        let header = batch.header
        // The checksum does not cover the offset. A batch without a gap before it may be newer than the high watermark.
        guard header.baseOffset <= max(self.endOffset, highWatermark - 1), header.baseOffset >= 0,
            header.baseOffset < Self.offsetMax, header.lastOffsetDelta >= 0,
            (0...Int64(header.lastOffsetDelta) + 1).contains(Int64(header.recordCount)), header.compression != nil,
            batch.hasValidChecksum
        else { throw RecordError(.corruptBatch, "the batch at offset \(header.baseOffset) is damaged") }
        guard batch.sizeInBytes <= Self.batchBytesMax else {
            throw RecordError(.messageTooLarge, "the batch at offset \(header.baseOffset) has more than 128 MiB")
        }
        guard header.nextOffset > self.endOffset else { return nil }
        guard header.baseOffset < self.endOffset else { return batch }
        guard case .legacy = entry else {
            throw RecordError(.invalidRecord, "its batch at offset \(header.baseOffset) overlaps the end of our log")
        }
        return try self.rest(ofConverted: batch, scratch: scratch)
    }

    /// The batch without its records below `start`. It keeps its offsets, as in a compaction.
    private static func trim(_ batch: RecordBatchView, below start: Offset, scratch: CompressionScratch)
        throws(RecordError) -> RecordBatchView
    {
        var header = batch.header
        var plain: ByteSlice = batch.records
        guard header.recordCount > 0 else { return batch }
        if let codec = header.compression, codec != CompressionCodec.none {
            plain = try scratch.decompress(plain, codec: codec, limit: RecordIterator.decompressedBytesMax)
        }
        defer { withExtendedLifetime(plain) {} }
        let bytes = UnsafeRawBufferPointer(start: plain.pointer, count: plain.count)
        let firstDelta: Int64 = start - header.baseOffset
        var scanner = RecordScanner(bytes)
        var position = 0
        while header.recordCount > 0 {
            guard let record = scanner.next() else { throw RecordError(.invalidRecord, "a record is invalid") }
            guard Int64(record.offsetDelta) < firstDelta else { break }
            position = record.range.upperBound
            header.recordCount -= 1
        }
        guard position > 0 else { return batch }
        guard header.recordCount > 0 else { return try RecordBatchView(at: header.withoutRecords) }
        var remaining = RemainingBatch(capacity: bytes.count - position)
        remaining.append(UnsafeRawBufferPointer(rebasing: bytes[position...]))
        let rest: ByteSlice = try remaining.finish(header, scratch: scratch)
        guard rest.count <= Self.batchBytesMax else { throw RecordError(.messageTooLarge, "the rest is too large") }
        return try RecordBatchView(at: rest)
    }

    /// An old compressed message may begin before the offset that was asked for.
    private func rest(
        ofConverted batch: RecordBatchView, scratch: CompressionScratch
    ) throws(RecordError) -> RecordBatchView? {
        var options = RecordBatchBuilder.Options()
        options.baseOffset = self.endOffset
        options.compression = CompressionSetting(batch.header.compression ?? .none)
        if batch.header.timestampType == .logAppendTime { options.logAppendTime = batch.header.maxTimestamp }
        var builder = RecordBatchBuilder(options, capacity: batch.sizeInBytes)
        var records = try RecordIterator(batch, scratch: scratch)
        while let record = try records.next() {
            guard record.offset >= self.endOffset else { continue }
            builder.append(offset: record.offset, timestamp: record.timestamp, key: record.key, value: record.value)
        }
        guard let bytes = try builder.finish(scratch: scratch) else { return nil }
        return try RecordBatchView(at: bytes)
    }

    private mutating func fill(upTo offset: Offset, _ rules: CopyRules) throws(RecordError) {
        guard offset < Self.offsetMax, (offset - self.endOffset) / Self.fillerSpan < Self.fillersMax else {
            throw RecordError(.invalidRecord, "its gap before offset \(offset) is too long for this kind of topic")
        }
        while self.endOffset < offset {
            let span = min(offset - self.endOffset, Self.fillerSpan)
            let header = RecordBatchHeader(
                baseOffset: self.endOffset, batchLength: 0, leaderEpoch: rules.leaderEpoch, crc: 0,
                attributes: RecordBatchAttributes(rawValue: 0), lastOffsetDelta: Int32(span - 1), baseTimestamp: .none,
                maxTimestamp: .none, recordCount: 0)
            self.pieces.append(header.withoutRecords)
            self.endOffset += span
        }
    }

    private mutating func join() {
        defer { self.pieces = [] }
        guard self.pieces.count > 1 else {
            self.bytes = self.pieces.first ?? .empty
            return
        }
        var writer = ByteWriter(capacity: self.pieces.reduce(0) { $0 + $1.count })
        for piece in self.pieces { piece.withUnsafeBytes { writer.writeBytes($0) } }
        self.bytes = writer.finish()
    }
}
