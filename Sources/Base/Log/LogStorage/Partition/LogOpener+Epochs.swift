import Core

extension LogOpener {
    /// Adds the epochs of the records before the first known epoch.
    ///
    /// A crash can undo an advance of the log start offset after the epoch file was cut there. Without the epochs, a
    /// leader would accept a follower that has other records at those offsets.
    mutating func restoreEpochs(in offsets: Range<Offset>) throws(LogError) {
        let first = self.epochs.entries.first
        do {
            try self.reportUndeleted(from: offsets.lowerBound)
            guard offsets.lowerBound < first?.startOffset ?? offsets.upperBound else { return }
            self.epochs.prepend(try self.readEpochs(from: offsets.lowerBound, through: first?.epoch))
        } catch {
            // Damage must not keep the later records from being served.
            guard error.code == .corruptBatch else { throw error }
        }
    }

    /// The epoch file begins at the log start offset, so batches with an epoch before that were deleted.
    private func reportUndeleted(from offset: Offset) throws(LogError) {
        guard let start = self.storedEpochs.entries.first?.startOffset, offset < start,
            let segment = self.segments.last(where: { $0.baseOffset <= offset }) ?? self.segments.first,
            let batch = try segment.storedBatch(atOrAfter: max(offset, segment.baseOffset)), batch.leaderEpoch >= 0,
            batch.baseOffset < start
        else { return }
        self.origin.report(
            RecoveryNotice(
                .showsDeletedRecords, [], cause: "the checkpoint lacks their deletion; delete them again",
                firstOffset: offset, lastOffset: start - 1))
    }

    /// The last epoch of a log that starts at its end. Without batches, an epoch that the file begins earlier may be from
    /// before the log skipped records.
    func emptiedEpoch(at end: Offset) -> LeaderEpochCache.Entry? {
        let hasBatches = self.segments.contains { $0.size > 0 }
        let stored = self.storedEpochs.entries.first { $0.startOffset == end }?.epoch
        return (stored ?? (hasBatches ? self.epochs.epoch(of: end) : nil)).map { .init(epoch: $0, startOffset: end) }
    }

    /// Reads batch headers until it has the start of `lastEpoch`. Returns nothing if a batch has no epoch or is out of
    /// place, because the last epoch read would seem to cover all later records.
    private func readEpochs(
        from offset: Offset, through lastEpoch: LeaderEpoch?
    ) throws(LogError) -> [LeaderEpochCache.Entry] {
        var epochs = LeaderEpochCache()
        let segments = self.segments.dropFirst(self.segments.lastIndex { $0.baseOffset <= offset } ?? 0)
        var end = segments.first?.baseOffset ?? offset
        for (index, segment) in zip(segments.indices, segments) {
            var nextEpoch: LeaderEpoch?
            if let next = segments[(index + 1)...].first {
                nextEpoch = try next.storedBatch(atOrAfter: next.baseOffset)?.leaderEpoch
            }
            var cursor = StoredBatchCursor(file: try segment.openFile(), from: 0, to: segment.size)
            while let batch = try cursor.next() {
                guard batch.leaderEpoch >= 0, batch.baseOffset >= end, segment.relative(batch.lastOffset) != nil
                else { return [] }
                _ = epochs.noteBatch(of: min(batch.leaderEpoch, lastEpoch ?? batch.leaderEpoch), after: end)
                if epochs.latest == lastEpoch { return epochs.entries }
                end = batch.lastOffset + 1
                // The rest of the segment has the same epoch.
                if batch.leaderEpoch == nextEpoch { break }
            }
        }
        return epochs.entries
    }
}
