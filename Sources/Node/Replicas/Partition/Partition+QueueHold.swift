package import Core
import Log
import Metadata
import Replication

/// What the retention of a replica leaves to share groups.
struct QueueHold: Sendable {
    fileprivate var wait = TableHold()
    /// The records from here on wait for the groups.
    fileprivate var offset = Offset(Int64.max)
    /// The first dead letter or unfinished job that the log had at the last review.
    fileprivate var neededOffset = Offset(Int64.max)
    fileprivate var isDiskFilling = false
}

/// Lets retention wait for share groups, in the way that it waits for a table.
extension Partition {
    /// With true, retention keeps all records until the next `holdForQueues`. With false, it stops waiting for the groups.
    package func holdAllForQueues(_ isHeld: Bool) {
        self.withState { $0.queueHold.offset = isHeld && !self.isInternal ? 0 : Offset(Int64.max) }
    }

    /// Keeps the unfinished records until they have waited for `retention.ms` and `extra`.
    ///
    /// - Parameter first: the first record that a group may need; nil keeps the previous one.
    package func holdForQueues(from first: Offset?, extra: Interval, now: Instant) {
        self.withState { (state) -> Void in
            let retention = Interval.milliseconds(max(0, state.policy.retentionMilliseconds))
            let limit = Interval(nanoseconds: retention.nanoseconds.addingClamped(extra.nanoseconds))
            let committed = state.committedEnd
            state.queueHold.wait.tick(committed: committed, limit: limit, now: now)
            if let first { state.queueHold.wait.position = EpochEndOffset(leaderEpoch: .unknown, endOffset: first) }
            let wait = state.queueHold.wait
            let held = max(state.sharedEnd(with: wait.position), state.sharedEnd(with: wait.overdue))
            state.queueHold.offset = held
        }
    }

    /// Suspends the hold of jobs and dead letters while the disk is filling. Call it before `holdForQueues`.
    ///
    /// - Parameter unfinished: the first record that a group has not finished; nil keeps the previous one.
    /// - Returns: the offsets of the jobs or letters that the hold has let retention delete since the last call.
    package func reviewQueueHold(unfinished: Offset?) -> Range<Offset>? {
        let isDiskFilling = self.writer?.space.isFilling == true
        return self.withState { (state) -> Range<Offset>? in
            guard state.policy.writers == .clients else { return nil }
            let start = state.log.logStartOffset
            let needed = state.queueHold.neededOffset
            let passed = min(start, state.queueOffset)
            let next: Offset = state.policy.keepsDeadLetters ? start : unfinished ?? needed
            state.queueHold.neededOffset = max(start, next)
            state.queueHold.isDiskFilling = isDiskFilling
            return needed < passed ? needed..<passed : nil
        }
    }
}

extension Partition.State {
    /// Retention leaves the records from here on to share groups and their operators.
    var queueOffset: Offset {
        // Records in an object store take no room on the disk.
        let needsRoom = self.queueHold.isDiskFilling && self.policy.log.storage == .local
        // A mirror follows its source, which has waited for the groups.
        guard self.policy.writers == .clients, !needsRoom else { return Offset(Int64.max) }
        return self.policy.keepsDeadLetters ? 0 : self.queueHold.offset
    }
}
