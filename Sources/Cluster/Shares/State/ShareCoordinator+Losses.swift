import ApusCore
import ClusterMetadata
import LossReports

// After an unclean election, new records get the offsets of the lost ones. They must not count as finished.
extension ShareCoordinator {
    /// Limits the lookups for a state that no leader has read for a long time.
    private static let epochsMax: Int32 = 1000
    /// How far the clocks of a controller and a coordinator may differ.
    private static let skewMillisecondsMax: Int64 = 60_000

    /// The unclean elections of a partition after `epoch`, the oldest first.
    func elections(of partition: TopicIDPartition, after epoch: LeaderEpoch) -> [LossReport] {
        guard self.image.configurations[LossReportStore.resource] != nil,
            let current = self.image.partition(partition)?.leaderEpoch, current > epoch, current >= 0
        else { return [] }
        return (max(epoch.rawValue + 1, current.rawValue - Self.epochsMax)...current.rawValue).compactMap {
            LossReportStore.report(of: partition, leaderEpoch: LeaderEpoch($0), in: self.image)
        }
    }

    /// The first offset that the log may have lost between the leader of a state and that of `epoch`.
    func firstLostOffset(of partition: TopicIDPartition, since stored: ShareSnapshot, through epoch: LeaderEpoch)
        -> Offset?
    {
        // Kafka and earlier releases store an old leader epoch for a group that is created or reset after an election.
        let oldest = stored.createdAt.rawValue.addingClamped(-Self.skewMillisecondsMax)
        return self.elections(of: partition, after: stored.state.leaderEpoch)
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
