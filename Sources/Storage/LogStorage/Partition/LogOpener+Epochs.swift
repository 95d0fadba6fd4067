import ApusCore

extension LogOpener {
    /// Adds the epochs of the records before the first known epoch.
    ///
    /// A crash can undo an advance of the log start offset after the epoch file was cut there. Without the epochs, a
    /// leader would accept a follower that has other records at those offsets.
    mutating func restoreEpochs(in offsets: Range<Offset>) throws(LogError) {
        let known = self.epochs.entries
        guard offsets.lowerBound < known.first?.startOffset ?? offsets.upperBound else { return }
        var epochs = try self.readEpochs(from: offsets.lowerBound, through: known.first?.epoch)
        for entry in known { _ = epochs.assign(entry.epoch, at: entry.startOffset) }
        self.epochs = epochs
    }

    /// Reads batch headers until it has the start of `lastEpoch`. Stops at a format without epochs, and at damage, which
    /// must not keep the later records from being served.
    private func readEpochs(from offset: Offset, through lastEpoch: LeaderEpoch?) throws(LogError) -> LeaderEpochCache {
        var epochs = LeaderEpochCache()
        let segments = self.segments.dropFirst(self.segments.lastIndex { $0.baseOffset <= offset } ?? 0)
        var end = segments.first?.baseOffset ?? offset
        do throws(LogError) {
            for segment in segments {
                var cursor = StoredBatchCursor(file: try segment.openFile(), from: 0, to: segment.size)
                while let batch = try cursor.next() {
                    guard batch.leaderEpoch >= 0, batch.baseOffset >= end, segment.relative(batch.lastOffset) != nil
                    else { return epochs }
                    _ = epochs.noteBatch(of: min(batch.leaderEpoch, lastEpoch ?? batch.leaderEpoch), after: end)
                    if epochs.latest == lastEpoch { return epochs }
                    end = batch.lastOffset + 1
                }
            }
        } catch {
            guard error.code == .corruptBatch else { throw error }
        }
        return epochs
    }
}
