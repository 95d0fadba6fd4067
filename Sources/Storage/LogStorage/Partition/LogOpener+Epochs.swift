import ApusCore

extension LogOpener {
    /// Adds the epochs of the records before the first known epoch.
    ///
    /// A crash can undo an advance of the log start offset after the epoch file was cut there. Without the epochs, a
    /// leader would accept a follower that has other records at those offsets.
    mutating func restoreEpochs(in offsets: Range<Offset>) throws(LogError) {
        let first = self.epochs.entries.first
        guard offsets.lowerBound < first?.startOffset ?? offsets.upperBound else { return }
        do {
            self.epochs.prepend(try self.readEpochs(from: offsets.lowerBound, through: first?.epoch))
        } catch {
            // Damage must not keep the later records from being served.
            guard error.code == .corruptBatch else { throw error }
        }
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
