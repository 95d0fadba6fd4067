import Core
import System
import Wire

/// Finds the files that compaction has replaced and that are there again, because the directory was copied over an older copy.
extension LogOpener {
    /// Takes the segments out of the log that a compacted segment replaces, and sets their log files aside. A crash may undo
    /// that; the next opening finds them again.
    ///
    /// - Parameter sizes: the files of the directory; those of the segments are removed from it.
    mutating func setReplacedSegmentsAside(sizes: inout [String: Int64]) throws(LogError) {
        guard self.segments.count > 2, self.mayBeCompacted(self.segments[0]) else { return }
        let listed = try CompactedRange.read(folder: self.folder, self.fileSystem)
        let ranges = Dictionary(listed.map { ($0.baseOffset, $0) }, uniquingKeysWith: { $1 })
        var kept = [self.segments[0]]
        for segment in self.segments.dropFirst().dropLast() {
            let before = kept[kept.count - 1]
            guard self.mayBeCompacted(segment), segment.baseOffset > self.origin.logStartOffset,
                try self.isReplaced(segment, by: before, range: ranges[before.baseOffset])
            else {
                before.log.close()
                kept.append(segment)
                continue
            }
            let cause = "the compacted segment \(SegmentFileName.name(before.baseOffset, .log)) replaces it"
            let name = SegmentFileName.name(segment.baseOffset, .log)
            let others = [SegmentFileName.Kind.offsetIndex, .timeIndex, .transactionIndex, .producerSnapshot]
                .map { SegmentFileName.name(segment.baseOffset, $0) }.filter { sizes[$0] != nil }
            self.origin.report(RecoveryNotice(.setsEntryAside, [name], cause: cause))
            for slot in segment.slots { slot.close() }
            try self.remove(others, cause: "their segment is set aside")
            try self.setAside(name)
            for name in others + [name] { sizes[name] = nil }
        }
        self.segments = kept + self.segments.suffix(1)
    }

    /// The indexes of the segments whose transaction index is from before a compaction or a truncation. With such an index,
    /// consumers would wait for a marker that is gone, and take later transactions of the producer for aborted.
    func segmentsWithRemovedAborts() throws(LogError) -> [Int] {
        var found: [Int] = []
        for (index, segment) in self.segments.enumerated() {
            let entries = segment.abortedTransactions.entries
            guard let first = entries.first, let last = entries.last else { continue }
            defer { segment.log.close() }
            do throws(LogError) {
                if try !self.lacksMarker(of: first, inSegment: index), try !self.lacksMarker(of: last, inSegment: index)
                {
                    continue
                }
                // No checksum covers a base offset, and a damaged one can hide a marker.
                try segment.checkOrder()
                found.append(index)
            } catch {
                // Rebuilding the indexes would truncate the log at the damage.
                guard error.code == .corruptBatch else { throw error }
            }
        }
        return found
    }

    private func lacksMarker(of entry: AbortedTransaction, inSegment index: Int) throws(LogError) -> Bool {
        let (segment, offset) = (self.segments[index], entry.lastOffset)
        let batch = try segment.storedBatch(atOrAfter: offset)
        if let next = self.segments[(index + 1)...].first {
            if offset >= next.baseOffset { return true }
            // Without a record of the gaps, this opening may find some, and the next one would then check the segment.
            let mayHaveGaps = !self.areGapsRecorded || self.mayBeCompacted(segment)
            if mayHaveGaps, batch?.baseOffset != offset || batch?.header?.recordCount == 0 { return true }
        }
        guard let batch, batch.baseOffset <= max(offset, self.copiedGapsEnd) else { return false }
        let file = try segment.openFile()
        if batch.header?.producerID == entry.producerID, try batch.transactionEnd(in: file)?.isAbort == true {
            return false
        }
        // A damaged batch proves nothing about the index.
        return try batch.hasValidChecksum(in: file)
    }

    private func mayBeCompacted(_ segment: LogSegment) -> Bool {
        segment.baseOffset < self.compactedGapsEnd
            || !self.areGapsRecorded && self.origin.configuration.cleanupPolicy.contains(.compact)
    }

    /// Whether compaction has merged `segment` into `before`.
    ///
    /// A damaged base offset can make one batch of `before` seem to reach into `segment`, so an overlap needs a second proof:
    /// another batch, an index entry, or the same batch in `segment`.
    private func isReplaced(_ segment: LogSegment, by before: LogSegment, range: CompactedRange?) throws(LogError)
        -> Bool
    {
        let base = segment.baseOffset
        do throws(LogError) {
            let end = try before.endOffset()
            if let range, range.segmentSize == before.size, range.batchesEnd == end { return base < range.endOffset }
            guard end > base, let last = try before.storedBatch(atOrAfter: end - 1) else { return false }
            if before.hasIndexEntry(atOrAfter: base) { return true }
            if let first = try before.batch(atOrAfter: base - 1), first.position < last.position { return true }
            let twin = try segment.storedBatch(atOrAfter: last.baseOffset)
            return last.header != nil && twin?.header == last.header
        } catch {
            guard error.code == .corruptBatch else { throw error }
            return false
        }
    }
}
