import ApusCore
import ClusterMetadata
import LossReports

// After an unclean election, new records get the offsets of the lost ones. They must not count as finished.
extension ShareCoordinator {
    /// How far the clocks of a controller and a coordinator may differ.
    private static let skewMillisecondsMax: Int64 = 60_000

    /// The first offset that the log may have lost between the leader of a state and that of `epoch`.
    func firstLostOffset(of partition: TopicIDPartition, since stored: ShareSnapshot, through epoch: LeaderEpoch)
        -> Offset?
    {
        // Kafka and earlier releases store an old leader epoch for a group that is created or reset after an election.
        let oldest = stored.createdAt.rawValue.addingClamped(-Self.skewMillisecondsMax)
        return LossReportStore.reports(of: partition, after: stored.state.leaderEpoch, in: self.image)
            .filter { $0.leaderEpoch <= epoch && $0.time.rawValue >= oldest }.compactMap(\.rereadOffset).min()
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
