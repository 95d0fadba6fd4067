import Assembly
import Core
import Log
import Wire

/// The log of a replica as far as it was read in one lifetime of its process.
struct ObservedLog {
    private(set) var batches: BatchList
    /// All records below this offset were compared with the committed ones.
    var verifiedEnd: Offset
    /// Whether stored batches are damaged or cannot be read. Everything after `batches.endOffset` is unknown then.
    private(set) var isUnreadable = false

    /// The number of bytes per read.
    private static let bytesMax = 1 << 20

    init(startingAt offset: Offset) {
        self.batches = BatchList(startingAt: offset)
        self.verifiedEnd = offset
    }

    /// Reads what has changed in the log.
    ///
    /// - Parameters:
    ///   - epochs: the start offsets of the leader epochs.
    ///   - read: returns the stored batches between two offsets. The last one may be incomplete.
    mutating func follow(
        start: Offset, end: Offset, epochs: [(epoch: LeaderEpoch, start: Offset)],
        read: (_ from: Offset, _ to: Offset, _ bytesMax: Int) throws(LogError) -> ByteSlice
    ) {
        if start > self.batches.endOffset || end < self.batches.startOffset {
            self.batches.reset(to: start)
            self.verifiedEnd = start
        }
        let kept = self.unchangedEnd(end: end, epochs)
        if kept < self.batches.endOffset { self.batches.truncate(to: kept) }
        self.verifiedEnd = min(self.verifiedEnd, self.batches.endOffset)
        self.isUnreadable = false
        do throws(LogError) {
            while self.batches.endOffset < end {
                let bytes = try read(self.batches.endOffset, end, Self.bytesMax)
                guard try self.take(bytes, logStart: start) else { break }
            }
        } catch {
            self.isUnreadable = true
        }
    }

    /// The end of the part that has not changed. If leader epochs differ, the log was truncated and extended again.
    private func unchangedEnd(end: Offset, _ epochs: [(epoch: LeaderEpoch, start: Offset)]) -> Offset {
        let kept = min(end, self.batches.endOffset)
        for (place, entry) in epochs.enumerated() where entry.start < kept {
            let limit = min(kept, place + 1 < epochs.count ? epochs[place + 1].start : kept)
            if self.batches.batch(at: limit - 1)?.epoch ?? entry.epoch == entry.epoch,
                self.batches.batch(at: entry.start)?.epoch ?? entry.epoch == entry.epoch
            {
                continue
            }
            let first = self.batches.index(after: entry.start)
            let other = self.batches.batches[first...].first { $0.epoch != entry.epoch }
            return min(kept, other?.baseOffset ?? kept)
        }
        return kept
    }

    /// Appends complete batches. Returns false if there are none.
    private mutating func take(_ bytes: ByteSlice, logStart: Offset) throws(LogError) -> Bool {
        var scanner = LogEntryScanner(bytes)
        let before = self.batches.endOffset
        do throws(RecordError) {
            while let entry = try scanner.next() {
                guard case .batch(let batch) = entry else { break }
                // DeleteRecords can put the log start within a batch. It counts whole: a restart can set that back.
                // A follower that has started again there has dropped the batches that were read before.
                let isFirst: Bool = self.batches.batches.isEmpty || before <= logStart
                if isFirst, batch.header.baseOffset < before, batch.header.nextOffset > before {
                    self.batches.reset(to: batch.header.baseOffset)
                }
                guard batch.header.baseOffset >= self.batches.endOffset else { continue }
                self.batches.append(BatchDigest(batch))
            }
        } catch {
            throw LogError(.corruptFile, error.message)
        }
        return self.batches.endOffset > before
    }
}

/// Two batches at the same offset that differ.
struct BatchConflict {
    var own: String
    var other: String
}

extension ObservedLog {
    /// The first difference between this log and `other` below `end`. Compares only records that both logs have and
    /// that were not compared before. Either may lack an empty batch that is not the latest of its producer, because reads
    /// leave those out.
    ///
    /// - Parameter isCompacted: records, and whole batches, may be missing in this log.
    func firstDifference(
        from other: BatchList, since start: Offset = 0, upTo end: Offset, isCompacted: Bool = false
    ) -> BatchConflict? {
        let from = max(start, self.verifiedEnd, self.batches.startOffset, other.startOffset)
        let end = min(end, other.endOffset)
        guard from < end else { return nil }
        func isSpare(_ batch: BatchDigest) -> Bool {
            batch.isEmpty
                && [self.batches, other].contains { log in
                    log.batches[log.index(after: batch.endOffset)...].contains {
                        batch.producer == .none || $0.producer == batch.producer
                    }
                }
        }
        var (one, two) = (self.batches.index(after: from), other.index(after: from))
        while true {
            let own = one < self.batches.batches.count ? self.batches.batches[one] : nil
            let theirs = two < other.batches.count ? other.batches[two] : nil
            let ownIsBelow = own.map { $0.baseOffset < end } ?? false
            let otherIsBelow = theirs.map { $0.baseOffset < end } ?? false
            if !ownIsBelow && !otherIsBelow { return nil }
            if let theirs, isCompacted || isSpare(theirs), own.map({ $0.baseOffset > theirs.baseOffset }) ?? true {
                two += 1
                continue
            }
            if let own, isSpare(own), theirs.map({ $0.baseOffset > own.baseOffset }) ?? true {
                one += 1
                continue
            }
            let isSame = isCompacted ? own?.range == theirs?.range : own == theirs
            if !isSame {
                return BatchConflict(
                    own: own?.description ?? "nothing after \(self.batches.endOffset)",
                    other: theirs?.description ?? "nothing after \(other.endOffset)")
            }
            one += 1
            two += 1
        }
    }
}
