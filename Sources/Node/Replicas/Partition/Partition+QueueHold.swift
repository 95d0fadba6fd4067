package import ApusCore
import LogStorage
import Replication

/// Lets retention wait for share groups, in the way that it waits for a table.
extension Partition {
    /// Retention deletes nothing, or else waits for no group, until the next `holdForQueues`.
    package func holdAllForQueues(_ isHeld: Bool) {
        self.withState { $0.queuedOffset = isHeld && !self.isInternal ? 0 : Offset(Int64.max) }
    }

    /// Keeps the unfinished records until they have waited for `retention.ms` and `extra`, or the disk is full.
    ///
    /// - Parameter first: the first record that a group may need; nil keeps the previous one.
    package func holdForQueues(from first: Offset?, extra: Interval, now: Instant) {
        let isFull = self.writer?.space.hasRoom(for: .records) == false
        self.withState { (state) -> Void in
            let retention = Interval.milliseconds(max(0, state.policy.retentionMilliseconds))
            let limit = Interval(nanoseconds: retention.nanoseconds.addingClamped(extra.nanoseconds))
            let committed = state.committedEnd
            state.queueHold.tick(committed: committed, limit: limit, now: now)
            if let first { state.queueHold.position = EpochEndOffset(leaderEpoch: .unknown, endOffset: first) }
            let held = max(
                state.sharedEnd(with: state.queueHold.position), state.sharedEnd(with: state.queueHold.overdue))
            // What waits in an object store takes no room on the disk.
            state.queuedOffset = isFull && state.policy.log.storage == .local ? Offset(Int64.max) : held
        }
    }
}
