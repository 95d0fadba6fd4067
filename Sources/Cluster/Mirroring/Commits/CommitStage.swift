import Core
import Replication
import Wire

/// The fetched batches of a partition that wait in memory, behind a commit marker that is not released yet.
///
/// Nothing here survives the broker or its leadership. The next leader fetches the batches again.
struct CommitStage {
    /// Consecutive batches. Only the first can be a held marker.
    private struct Piece {
        var commit: StagedCommit?
        var batches: MirroredBatches
    }

    private var pieces: [Piece] = []
    private(set) var byteCount = 0
    private var commitCount = 0
    /// Where our log ends, unless the stage is empty.
    private(set) var startOffset: Offset = 0
    private(set) var lastBatch = ByteSlice.empty
    /// The open transactions at the end of the stage.
    private var open: [ProducerID: ProducerEpoch] = [:]
    /// The limit when a commit was last staged. It also limits the next fetch.
    private(set) var bytesMax: Int?

    /// Bounds a report.
    private static let commitsMax = 5000

    var isEmpty: Bool { self.pieces.isEmpty }
    var commits: [StagedCommit] { self.pieces.compactMap(\.commit) }
    /// Whether there are batches that our log may have, and lacks.
    var hasReleased: Bool { !self.isEmpty && self.pieces[0].commit == nil }
    var isFull: Bool { self.byteCount >= self.bytesMax ?? .max || self.commitCount >= Self.commitsMax }

    /// The limit of a stage. It shrinks as all stages of the link on this broker approach 256 MiB.
    static func bytesMax(stagedBytes: Int) -> Int { min(max(((256 << 20) - stagedBytes) / 8, 64 << 10), 16 << 20) }

    /// The producers with an open transaction after all that was fetched, with the epochs of their records.
    func openEpochs(after log: MirroredLog) -> [ProducerID: ProducerEpoch] { self.isEmpty ? log.openEpochs : self.open }

    /// Takes batches until it is full, and returns those that it has taken. The others must be fetched again.
    mutating func add(_ batches: MirroredBatches, after log: MirroredLog, bytesMax: Int, scratch: CompressionScratch)
        throws(RecordError) -> MirroredBatches
    {
        if self.isEmpty {
            self.startOffset = log.bounds.endOffset
            self.open = log.openEpochs
        }
        // A damaged marker must leave the stage as it was.
        let (parts, open) = try self.parts(of: batches, bytesMax: bytesMax, scratch: scratch)
        var taken = batches
        taken.recordCount = 0
        for part in parts {
            // A slice would keep the whole response in memory.
            let bytes = batches.bytes[part.range].withUnsafeBytes { ByteSlice(copying: $0) }
            let piece = MirroredBatches(bytes, endOffset: part.endOffset, recordCount: part.recordCount)
            self.pieces.append(Piece(commit: part.commit, batches: piece))
            self.lastBatch = bytes[part.lastPosition - part.range.lowerBound..<bytes.count]
            self.byteCount += bytes.count
            if part.commit != nil { self.commitCount += 1 }
            taken.endOffset = part.endOffset
            taken.recordCount += part.recordCount
        }
        self.open = open
        if self.commitCount > 0 { self.bytesMax = bytesMax }
        return taken
    }

    private struct Part {
        var commit: StagedCommit?
        var range: Range<Int>
        var lastPosition = 0
        var endOffset: Offset = 0
        var recordCount = 0
    }

    private func parts(of batches: MirroredBatches, bytesMax: Int, scratch: CompressionScratch) throws(RecordError)
        -> ([Part], open: [ProducerID: ProducerEpoch])
    {
        var parts: [Part] = []
        var open = self.open
        var commitCount = self.commitCount
        var scanner = LogEntryScanner(batches.bytes)
        while let batch = try scanner.next()?.asBatch(scratch: scratch) {
            let position = scanner.position - batch.sizeInBytes
            let commit = try StagedCommit(batch, open: &open, scratch: scratch)
            if commit != nil { commitCount += 1 }
            if commit != nil || parts.isEmpty { parts.append(Part(commit: commit, range: position..<position)) }
            let last = parts.count - 1
            parts[last].range = parts[last].range.lowerBound..<scanner.position
            parts[last].lastPosition = position
            parts[last].endOffset = batch.header.nextOffset
            parts[last].recordCount += Int(batch.header.recordCount)
            guard commitCount > 0 else { continue }
            if self.byteCount + scanner.position >= bytesMax || commitCount >= Self.commitsMax { break }
        }
        return (parts, open)
    }

    /// Releases the commits up to and including an offset.
    mutating func release(through offset: Offset) {
        for index in self.pieces.indices {
            guard let commit = self.pieces[index].commit else { continue }
            guard commit.offset <= offset else { return }
            self.pieces[index].commit = nil
            self.commitCount -= 1
        }
    }

    /// The batches before the first held commit; nil if there are none.
    var released: MirroredBatches? {
        self.hasReleased ? MirroredBatches(joining: self.pieces.prefix { $0.commit == nil }.map(\.batches)) : nil
    }

    /// Our log has taken `released`.
    mutating func appended(_ batches: MirroredBatches) {
        self.pieces.removeFirst(self.pieces.prefix { $0.commit == nil }.count)
        self.byteCount -= batches.bytes.count
        self.startOffset = batches.endOffset
        precondition(self.isEmpty == (self.byteCount == 0), "our log has taken other batches than the released ones")
        if self.isEmpty { self.lastBatch = .empty }
    }
}

extension StagedCommit {
    /// Nil unless the batch commits records. A marker without records, such as a repeated one, shows a consumer nothing.
    fileprivate init?(_ batch: RecordBatchView, open: inout [ProducerID: ProducerEpoch], scratch: CompressionScratch)
        throws(RecordError)
    {
        let header = batch.header
        guard header.isControl else {
            if header.isTransactional { open[header.producerID] = header.producerEpoch }
            return nil
        }
        var records = try RecordIterator(batch, scratch: scratch)
        guard let epoch = open.removeValue(forKey: header.producerID), let key = try records.next()?.key,
            ControlRecordType(key: key) == .commit
        else { return nil }
        self.init(
            offset: header.baseOffset, producer: header.producerID, epoch: Int32(header.producerEpoch.rawValue),
            time: max(header.maxTimestamp, 0), hasOwnEpoch: header.producerEpoch > epoch)
    }
}
