package import Core

/// The end of a replica's log while its partition has no leader.
package struct ReplicaLog: Hashable, Sendable {
    /// The latest leader epochs with records, in ascending order.
    package let epochs: [EpochStart]
    package let endOffset: Offset
    /// After a crash it is that of the last checkpoint, so later records may have been acknowledged too.
    package let highWatermark: Offset
    /// Whether the broker has found no log at its start, and has got no record since.
    package let isBlank: Bool

    package struct EpochStart: Hashable, Sendable {
        package let epoch: LeaderEpoch
        package let startOffset: Offset

        package init(_ epoch: LeaderEpoch, at startOffset: Offset) {
            self.epoch = epoch
            self.startOffset = startOffset
        }
    }

    /// Keeps a statement small. If logs diverge before these epochs, the returning replica reports the offset.
    static let epochsMax = 16

    /// - Parameters:
    ///   - epochs: all epochs of the log, in ascending order.
    ///   - isNew: whether the current process of the broker has created the log.
    package init(epochs: [EpochStart], endOffset: Offset, highWatermark: Offset, isNew: Bool = false) {
        // A leader that has appended nothing has no more records than before. But if retention has emptied the log, its
        // first epoch is that of its last record.
        let written = epochs.filter { $0.startOffset < endOffset }
        let known = written.isEmpty && endOffset > 0 ? epochs.prefix(1) : written.suffix(Self.epochsMax)
        self.epochs = Array(known)
        self.isBlank = isNew && endOffset <= 0
        self.endOffset = max(endOffset, 0)
        self.highWatermark = min(max(highWatermark, 0), self.endOffset)
    }

    /// The epoch of the last record; -1 if there is none.
    package var lastEpoch: LeaderEpoch { self.epochs.last?.epoch ?? .unknown }

    /// The log without the records of epochs that have not begun. No checksum covers the epoch of a batch.
    package func cut(after epoch: LeaderEpoch) -> ReplicaLog {
        guard self.lastEpoch > epoch else { return self }
        return ReplicaLog(
            epochs: self.epochs.filter { $0.epoch <= epoch }, endOffset: self.end(of: epoch),
            highWatermark: self.highWatermark)
    }

    /// The epoch counts first (KIP-966): the longer log of an earlier epoch ends with records that a later leader dropped.
    package func isAhead(of other: ReplicaLog) -> Bool {
        (self.lastEpoch, self.endOffset) > (other.lastEpoch, other.endOffset)
    }

    /// The first offset of this log whose record `leader` does not have; the end offset if it has all.
    package func divergence(from leader: ReplicaLog) -> Offset {
        var offset = min(self.endOffset, leader.endOffset)
        for own in self.epochs.reversed() {
            offset = min(offset, leader.end(of: own.epoch))
            if leader.has(own.epoch) { break }
            // The leader may have deleted this epoch, or left it out of its statement.
            guard let first = leader.epochs.first, first.epoch < own.epoch else { break }
            offset = min(offset, own.startOffset)
        }
        return offset
    }

    /// Whether electing this log in place of that of the last leader cannot lose more: it continues that log, or it has
    /// acknowledged records that the last leader has lost.
    package func mayReplace(lastLeader other: ReplicaLog) -> Bool {
        // An emptied log has no epoch to compare. Only a high watermark shows that this log has not diverged from it.
        let isComparable = other.epochs.isEmpty ? self.highWatermark >= other.endOffset : self.has(other.lastEpoch)
        return (isComparable && other.divergence(from: self) == other.endOffset)
            || self.divergence(from: other) < self.highWatermark
    }

    private func has(_ epoch: LeaderEpoch) -> Bool { self.epochs.contains { $0.epoch == epoch } }

    /// The offset after the last record of `epoch` and all earlier epochs.
    private func end(of epoch: LeaderEpoch) -> Offset {
        self.epochs.first { $0.epoch > epoch }?.startOffset ?? self.endOffset
    }
}

/// The records that a replica has removed from its log and set aside, because the leader does not have them.
package struct LostTail: Hashable, Sendable {
    package var firstOffset: Offset
    package var endOffset: Offset
    /// The epoch of the last record.
    package var lastEpoch: LeaderEpoch
    /// That of the replica before it removed the records; -1 if the leader may have had some of them.
    package var highWatermark: Offset
    /// The earliest and the latest timestamp; nil if the records have none.
    package var times: ClosedRange<Timestamp>?
    /// The first producers with transactional records or markers among them, in ascending order.
    package var producers: [ProducerID]

    /// Keeps a report small.
    package static let producersMax = 10

    package init(
        firstOffset: Offset, endOffset: Offset, lastEpoch: LeaderEpoch, highWatermark: Offset,
        times: ClosedRange<Timestamp>? = nil, producers: [ProducerID] = []
    ) {
        self.firstOffset = max(firstOffset, 0)
        self.endOffset = max(endOffset, self.firstOffset)
        self.lastEpoch = lastEpoch
        self.highWatermark = highWatermark
        self.times = times
        self.producers = Array(producers.sorted().prefix(Self.producersMax))
    }

    /// Whether a follower sets aside what it truncates. Otherwise these are records of a leader that failed before it
    /// acknowledged them.
    ///
    /// - Parameters:
    ///   - lastEpoch: the latest epoch in the follower's log.
    ///   - election: the leader epoch of the partition's last unclean election that has a report; -1 if none has.
    ///   - isCompacted: such a log may also be truncated below its high watermark where the leader has a gap.
    package static func isKept(
        from offset: Offset, highWatermark: Offset, lastEpoch: LeaderEpoch, election: LeaderEpoch, isCompacted: Bool
    ) -> Bool {
        lastEpoch < election || (offset < highWatermark && !isCompacted)
    }
}
