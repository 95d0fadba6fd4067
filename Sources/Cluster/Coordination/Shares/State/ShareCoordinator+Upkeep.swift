package import Core
package import Metadata

// The topic is not compacted. Its log stays short because old snapshots are written again, and the front is then deleted.
extension ShareCoordinator {
    /// The schedule of this work. It is not in the log.
    struct Upkeep: Sendable {
        /// The first record that is not pruned; nil if the log had none.
        var startOffset: Offset?
        var mustCheckTopics = false
        fileprivate var nextRound = Instant.distantFuture
        fileprivate var nextPrune = Instant.distantFuture
        /// No work is done before, because the log has refused records.
        fileprivate var pausedUntil = Instant(nanoseconds: 0)
        /// The end of the log at the previous round. Snapshots below it have been idle since.
        fileprivate var roundOffset: Offset = 0
        /// The share partitions that get a snapshot or a tombstone next.
        fileprivate var due: [SharePartitionKey] = []
        /// The log is pruned at once when it reaches this offset.
        fileprivate var endOffsetMax = Offset(.max)
    }

    /// So many records beyond the snapshots load in a few hundredths of a second.
    private static let surplusMax: Int64 = 20_000
    /// A snapshot has up to some ten thousand ranges.
    private static let recordsPerTick = 100
    private static let refusalPause = Interval.seconds(5)

    package mutating func activated(_ context: MachineContext) -> Decision {
        self.upkeep.startOffset = self.upkeep.startOffset ?? context.appendOffset
        self.upkeep.nextRound = context.now + self.policy.snapshotInterval
        self.upkeep.nextPrune = context.now + self.policy.pruneInterval
        self.upkeep.roundOffset = self.endOffset
        self.upkeep.mustCheckTopics = false
        self.limitLog(from: self.upkeep.startOffset ?? 0)
        return .immediate([])
    }

    package var nextDeadline: Instant {
        let upkeep = self.upkeep
        guard upkeep.nextRound != .distantFuture else { return .distantFuture }
        let isDue = upkeep.mustCheckTopics || !upkeep.due.isEmpty || self.endOffset >= upkeep.endOffsetMax
        return isDue ? upkeep.pausedUntil : max(min(upkeep.nextRound, upkeep.nextPrune), upkeep.pausedUntil)
    }

    package mutating func tick(_ context: MachineContext) -> Decision {
        if self.upkeep.due.isEmpty { self.plan(now: context.now) }
        guard self.upkeep.due.isEmpty else { return self.rewrite(context) }
        guard self.upkeep.nextPrune <= context.now else { return .immediate([]) }
        self.upkeep.nextPrune = context.now + self.policy.pruneInterval
        let needed = self.entries.values.lazy.map(\.snapshotOffset).min() ?? self.endOffset
        guard let start = self.upkeep.startOffset, needed > start else { return .immediate([]) }
        self.upkeep.startOffset = needed
        return .answer([.prune(before: needed)])
    }

    package mutating func refused(_ records: [ShareRecord], _ error: ErrorCode, _ context: MachineContext)
        -> [ShareStateEffect]
    {
        self.upkeep.pausedUntil = context.now + Self.refusalPause
        return []
    }

    private mutating func plan(now: Instant) {
        var idleBefore: Offset = 0
        if self.endOffset >= self.upkeep.endOffsetMax {
            idleBefore = self.endOffset - Self.surplusMax / 2
            self.upkeep.nextPrune = now
            self.limitLog(from: self.endOffset)
        } else if self.upkeep.nextRound <= now {
            // Nothing is gained if the log has only the latest snapshots.
            let oldest = self.entries.values.lazy.map(\.snapshotOffset).min() ?? self.endOffset
            if self.endOffset - oldest > Int64(self.entries.count) { idleBefore = self.upkeep.roundOffset }
            self.upkeep.nextRound = now + self.policy.snapshotInterval
            self.upkeep.roundOffset = self.endOffset
        } else if !self.upkeep.mustCheckTopics {
            return
        }
        self.upkeep.mustCheckTopics = false
        let due = self.entries.filter { $0.value.snapshotOffset < idleBefore || self.isOrphan($0.key) }
        self.upkeep.due = due.keys.sorted(by: >)
    }

    private mutating func limitLog(from offset: Offset) {
        self.upkeep.endOffsetMax = offset + (Self.surplusMax + 4 * Int64(self.entries.count))
    }

    /// The metadata is at least as new as this broker's leadership, so it has all topics of earlier coordinators.
    private func isOrphan(_ key: SharePartitionKey) -> Bool { self.image.keptName(of: key.partition.topicID) == nil }

    private mutating func rewrite(_ context: MachineContext) -> Decision {
        var records: [ShareRecord] = []
        var orphanCount = 0
        while records.count < Self.recordsPerTick, let key = self.upkeep.due.popLast() {
            guard let entry = self.entries[key] else { continue }
            if self.isOrphan(key) {
                records.append(.snapshot(key, nil))
                orphanCount += 1
            } else {
                records.append(Self.snapshot(key, entry.current.state, after: entry, context))
            }
        }
        return Decision(
            records: records, response: orphanCount > 0 ? [.forgot(count: orphanCount)] : [], isAtomic: false)
    }
}
