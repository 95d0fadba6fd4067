package import Core
package import Metadata
package import Wire

/// Finds the offset up to which our log and that of the new source are equal. A result that is too low only sets more aside.
///
/// The *hint* is the end of the copy at its promotion. Either side may have lost and rewritten records below it, so the search
/// steps back until it finds an *anchor*: an equal batch that must be a copy, because it lies below the hint or has a producer.
/// From there it compares forwards. Below the hint, records that one side has deleted or compacted count as equal.
///
/// The source sends only hashes of its batches, until one differs from that of our batch with the same offsets.
package struct Divergence: Sendable {
    package enum Side: Sendable {
        case ours, source
    }

    package enum Step: Equatable, Sendable {
        /// Fetch uncommitted records, and call `receive`.
        case fetch(Side, from: Offset, bytesMax: Int)
        /// Ask the source for the `BatchHashes` of such a fetch, and call `receive`.
        case fetchHashes(from: Offset, bytesMax: Int)
        /// Zero if nothing is known to be equal.
        case found(Offset)
    }

    private let link: MirrorLink
    private let hint: Offset
    private var ours: LogWindow
    private var source: LogWindow
    /// Where the current comparison began, and how far the next one steps back.
    private var origin: Offset
    private var distance = Divergence.firstDistance
    private var equalEnd: Offset = 0
    private var isAnchored = false
    private var usesHashes = true

    /// After a loss, a producer's retry can put an equal batch behind different ones. So the last batch alone proves too little.
    private static let firstDistance: Int64 = 16

    /// - Parameter hint: negative if it is unknown.
    package init(ours: Range<Offset>, source: Range<Offset>, hint: Offset, link: MirrorLink) {
        precondition(ours.lowerBound >= 0 && source.lowerBound >= 0, "a log starts at a negative offset")
        self.link = link
        self.hint = hint
        self.ours = LogWindow(bounds: ours)
        self.source = LogWindow(bounds: source)
        self.origin = min(ours.upperBound, source.upperBound, hint < 0 ? ours.upperBound : hint)
        self.stepBack()
    }

    package mutating func next() -> Step {
        while true {
            if let step = self.compare() { return step }
            guard !self.isAnchored, self.origin > self.commonStart else { break }
            self.stepBack()
        }
        precondition(self.equalEnd <= self.commonEnd, "the logs are equal beyond the end of one")
        return .found(self.equalEnd)
    }

    /// - Parameter bytes: empty only if the rest of the log has no records.
    package mutating func receive(
        _ bytes: ByteSlice, from side: Side, scratch: CompressionScratch, hash: BatchHashes.HashFunction
    ) throws(RecordError) {
        switch side {
        case .ours: try self.ours.add(bytes, scratch: scratch, hash: hash)
        case .source: try self.source.add(bytes, scratch: scratch, hash: hash)
        }
    }

    /// If the hashes are missing or invalid, the search goes on with records.
    package mutating func receive(_ hashes: BatchHashes) { self.usesHashes = self.source.add(hashes) }

    private var commonStart: Offset { max(self.ours.bounds.lowerBound, self.source.bounds.lowerBound) }
    private var commonEnd: Offset { min(self.ours.bounds.upperBound, self.source.bounds.upperBound) }

    private mutating func stepBack() {
        self.origin = max(self.commonStart, self.origin - self.distance)
        self.distance = self.distance.addingClamped(self.distance)
        self.ours = LogWindow(bounds: self.ours.bounds, readEnd: self.origin)
        self.source = LogWindow(bounds: self.source.bounds, readEnd: self.origin)
        self.equalEnd = 0
        // A comparison of all our records needs no anchor.
        self.isAnchored = self.origin == self.ours.bounds.lowerBound
    }

    /// Returns the fetch that it needs; nil when the comparison has ended.
    private mutating func compare() -> Step? {
        while true {
            let position = min(self.ours.position, self.source.position)
            if position >= self.hint, self.hint <= self.commonEnd { self.equalEnd = max(self.equalEnd, self.hint) }
            guard position < self.commonEnd else { return nil }
            if let step = self.nextFetch { return step }
            let own = self.ours.batches.first
            let other = self.source.batches.first
            if let own, own.offsets.upperBound <= min(self.source.position, self.hint) {
                self.ours.batches.removeFirst()
            } else if let other, other.offsets.upperBound <= min(self.ours.position, self.hint) {
                self.source.batches.removeFirst()
            } else if let own, let other, other.records.isEmpty, own.offsets == other.offsets {
                self.resolve(other, by: own)
            } else {
                guard let own, let other, self.accept(own, other) else { return nil }
                self.ours.batches.removeFirst()
                self.source.batches.removeFirst()
            }
        }
    }

    /// A fetch returns at least one batch, and most searches need few. So fetches grow with what was read.
    private var nextFetch: Step? {
        let bytesMax = min(max(self.ours.byteCount, self.source.byteCount) / 2 + 1, BatchHashes.fetchBytesMax)
        if self.ours.needsFetch { return .fetch(.ours, from: self.ours.readEnd, bytesMax: bytesMax) }
        guard self.source.needsFetch else { return nil }
        if self.usesHashes { return .fetchHashes(from: self.source.readEnd, bytesMax: bytesMax) }
        return .fetch(.source, from: self.source.readEnd, bytesMax: bytesMax)
    }

    /// Gets the records of the source's first batch. Another hash proves no difference, because compaction changes it too.
    private mutating func resolve(_ other: BatchPrint, by own: BatchPrint) {
        precondition(!own.records.isEmpty, "our batch has no records")
        if own.hash == other.hash {
            let first = self.source.batches.startIndex
            self.source.batches[first].records = own.records
        } else {
            self.usesHashes = false
            self.source = LogWindow(bounds: self.source.bounds, readEnd: max(other.offsets.lowerBound, self.origin))
        }
    }

    /// Returns whether the comparison goes on after these batches.
    private mutating func accept(_ own: BatchPrint, _ other: BatchPrint) -> Bool {
        guard own.offsets == other.offsets, self.link.isSameProducer(own.producer, other.producer) else { return false }
        if own.offsets.upperBound <= self.hint {
            let common = own.records.filter { other.records[$0.key] != nil }
            guard common.allSatisfy({ other.records[$0.key] == $0.value }) else { return false }
            guard !common.isEmpty else { return true }
        } else {
            guard own.records == other.records, self.isAnchored || own.producer >= 0 else { return false }
        }
        self.isAnchored = true
        self.equalEnd = own.offsets.upperBound
        return true
    }
}

private struct BatchPrint: Sendable {
    let offsets: Range<Offset>
    let producer: ProducerID
    let hash: String
    /// Empty while only the hash is known.
    var records: [Offset: Int] = [:]
}

/// The batches of one log that are fetched and not compared yet. Empty batches count as gaps.
private struct LogWindow: Sendable {
    let bounds: Range<Offset>
    var readEnd: Offset = 0
    var batches: ArraySlice<BatchPrint> = []
    var byteCount = 0

    /// No record before it is left to compare.
    var position: Offset { self.batches.first?.offsets.lowerBound ?? self.readEnd }

    var needsFetch: Bool { self.batches.isEmpty && self.readEnd < self.bounds.upperBound }

    /// Takes the hashes as far as they continue the window. Returns whether there were any.
    mutating func add(_ hashes: BatchHashes) -> Bool {
        precondition(self.batches.isEmpty, "hashes arrived without a fetch")
        for batch in hashes.batches {
            guard batch.baseOffset < batch.endOffset, self.batches.isEmpty || batch.baseOffset >= self.readEnd,
                batch.endOffset > self.readEnd, batch.endOffset <= self.bounds.upperBound
            else { break }
            let offsets = batch.baseOffset..<batch.endOffset
            self.batches.append(BatchPrint(offsets: offsets, producer: batch.producer, hash: batch.hash))
            self.readEnd = batch.endOffset
        }
        return !self.batches.isEmpty
    }

    mutating func add(_ bytes: ByteSlice, scratch: CompressionScratch, hash: BatchHashes.HashFunction)
        throws(RecordError)
    {
        precondition(self.batches.isEmpty, "records arrived without a fetch")
        let fetched = try bytes.checkedBatches(from: self.readEnd, scratch: scratch)
        var prints: [BatchPrint] = []
        for batch in fetched where batch.header.nextOffset <= self.bounds.upperBound {
            var hashes: [Offset: Int] = [:]
            var records = try RecordIterator(batch, scratch: scratch)
            while let record = try records.next() { hashes[record.offset] = RecordPrint(record, producer: .none).hash }
            guard !hashes.isEmpty else { continue }
            let offsets = batch.header.baseOffset..<batch.header.nextOffset
            prints.append(
                BatchPrint(
                    offsets: offsets, producer: batch.header.producerID, hash: hash(batch.copiedParts), records: hashes)
            )
        }
        self.batches = prints[...]
        self.byteCount += bytes.count
        self.readEnd = min(fetched.last?.header.nextOffset ?? self.bounds.upperBound, self.bounds.upperBound)
    }
}

extension ByteSlice {
    /// The whole batches of a fetch at `offset`, in ascending order. There is at least one, unless there are no bytes.
    func checkedBatches(from offset: Offset, scratch: CompressionScratch) throws(RecordError) -> [RecordBatchView] {
        var scanner = LogEntryScanner(self)
        var batches: [RecordBatchView] = []
        var end: Offset = 0
        while let batch = try scanner.next()?.asBatch(scratch: scratch) {
            let header = batch.header
            guard batch.hasValidChecksum, header.baseOffset >= end, header.nextOffset > header.baseOffset else {
                throw RecordError(.corruptBatch, "the batch at offset \(header.baseOffset) is damaged")
            }
            end = header.nextOffset
            if end > offset { batches.append(batch) }
        }
        guard self.isEmpty || !batches.isEmpty else {
            throw RecordError(.corruptBatch, "the batch at offset \(offset) is incomplete")
        }
        return batches
    }
}
