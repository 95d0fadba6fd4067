import Core
import Metadata

// After an unclean election, new records get the offsets of the lost ones. They must not count as finished.
extension ShareCoordinator {
    /// The first offset that the log may have lost between the leaders of two epochs.
    ///
    /// The times of reports do not count, because a wrong clock would skip records.
    func firstLostOffset(of partition: TopicIDPartition, after known: LeaderEpoch, through epoch: LeaderEpoch)
        -> Offset?
    {
        self.image.recentLossReports(of: partition, after: known)
            .filter { $0.leaderEpoch <= epoch }.compactMap(\.rereadOffset).min()
    }
}

extension ShareState {
    /// Forgets the offsets from `end` on. Returns false if the state has none.
    mutating func truncate(to end: Offset) -> Bool {
        guard self.startOffset > end || self.ranges.contains(where: { $0.lastOffset >= end }) else { return false }
        self.startOffset = min(self.startOffset, end)
        self.ranges.removeAll { $0.firstOffset >= end }
        if let index = self.ranges.indices.last {
            self.ranges[index].lastOffset = min(self.ranges[index].lastOffset, end - 1)
        }
        let finished = self.ranges.filter(\.state.isFinished).map { $0.lastOffset - $0.firstOffset + 1 }
        self.finishedCount = Int32(clamping: finished.reduce(0, +))
        return true
    }
}
