package import Core

extension ShareCoordinator {
    /// The records that give an empty coordinator all states. They have no epochs or times, so they change only when a
    /// group makes progress.
    package func backupRecords() -> [ShareRecord] {
        self.states.map { ShareRecord(restoring: $0, start: $1.startOffset, ranges: $1.ranges, at: 0) }
    }
}

extension ShareRecord {
    /// The first snapshot of a share partition in a restored cluster. Its state epoch is that of a new group.
    ///
    /// - Parameters:
    ///   - start: negative if the group has yet to choose it.
    ///   - end: where the restored log ends, if it has lost records. New records will get the offsets from there on, and
    ///     must not count as finished.
    package init(
        restoring key: SharePartitionKey, start: Offset, ranges: [DeliveryRange], end: Offset = Offset(.max),
        at time: Timestamp
    ) {
        var state = ShareState(stateEpoch: 1, leaderEpoch: 0)
        if start >= 0 {
            let end = max(end, 0)
            let kept = ranges.map { range in
                var range = range
                range.lastOffset = min(range.lastOffset, end - 1)
                return range
            }
            state.startOffset = min(start, end)
            state.ranges.merge(kept, from: state.startOffset)
            let lengths = state.ranges.filter(\.state.isFinished).map { $0.lastOffset - $0.firstOffset + 1 }
            state.finishedCount = Int32(clamping: lengths.reduce(0, +))
        }
        self = .snapshot(key, ShareSnapshot(epoch: 0, state: state, createdAt: time, writtenAt: time))
    }
}
