package import Core
import Log
import Replication

/// Drives the `TableHold` of a replica.
extension Partition {
    func noteTablePosition(_ position: EpochEndOffset?) {
        self.withState { (state) -> Void in
            // A cut or a rebuild has removed rows, whose records may be older than the hold.
            if let former = state.tableHold.position, (position?.endOffset ?? 0) < former.endOffset {
                state.tableHold.restart()
            }
            state.tableHold.position = position
        }
    }

    /// Ends the wait of the records that have reached `apus.table.hold.ms`.
    ///
    /// - Returns: their offsets; nil if the table has them all.
    package func expireTableHold(now: Instant) -> Range<Offset>? {
        self.change { (state, _) -> Range<Offset>? in
            let isLost: Bool = state.lacksTablePosition
            state.tableHold.note(isPositionLost: isLost)
            let before = state.tableOffset
            let committed = state.committedEnd
            let limit = state.policy.tableHoldMax
            state.tableHold.tick(committed: committed, limit: limit, now: now)
            let after = state.tableOffset
            return before < after ? before..<after : nil
        }
    }
}

extension Partition.State {
    /// The high watermark, with the epoch of the record before it.
    var committedEnd: EpochEndOffset {
        let end = self.replica.highWatermark
        return EpochEndOffset(leaderEpoch: self.log.epochs.epoch(of: end - 1) ?? .unknown, endOffset: end)
    }

    /// Retention leaves the records from here on to the topic's table and to share groups.
    var heldOffset: Offset { min(self.tableOffset, self.queueOffset) }

    /// Retention and compaction leave the records from here on to the topic's table.
    fileprivate var tableOffset: Offset {
        guard self.policy.tableHoldMax != nil else { return Offset(Int64.max) }
        let unheld: Offset = max(self.log.logStartOffset, self.sharedEnd(with: self.tableHold.overdue))
        guard self.lacksTablePosition else { return max(unheld, self.sharedEnd(with: self.tableHold.position)) }
        // The table may remove earlier rows too, and read their records again. The next check restarts their wait.
        return self.tableHold.isPositionLost ? unheld : self.log.logStartOffset
    }

    /// Whether the table has read records that this log has lost, or has not copied yet.
    fileprivate var lacksTablePosition: Bool {
        guard let position = self.tableHold.position, position.endOffset > self.log.logStartOffset else { return false }
        return self.sharedEnd(with: position) < position.endOffset
    }

    /// The end of the records that retention may delete.
    var expirableEnd: Offset { min(self.replica.highWatermark, self.heldOffset) }

    /// The end of the records that compaction may change.
    var compactableEnd: Offset { min(self.lastStableOffset, self.tableOffset) }

    /// After an unclean election, a cut or a restore, the offsets below a position may have other records.
    func sharedEnd(with position: EpochEndOffset?) -> Offset {
        guard let position else { return 0 }
        guard position.leaderEpoch >= 0 else { return position.endOffset }
        let end = self.log.epochs.end(of: position.leaderEpoch, logEndOffset: self.log.logEndOffset)
        // A log without the position's epoch may diverge anywhere before it (KIP-279).
        return end.epoch == position.leaderEpoch ? min(position.endOffset, end.endOffset) : 0
    }
}
