package import Core
package import Metadata

/// The share partitions of one partition of `__share_group_state`: what their leaders must not forget (KIP-932).
///
/// A change is answered when its record is committed, so it survives what a record with `acks=all` survives.
///
/// Unlike in Kafka:
/// - The write of an old session gets FENCED_STATE_EPOCH after its group was deleted and created again.
package struct ShareCoordinator: CoordinatorMachine {
    /// The broker's settings.
    package struct Policy: Hashable, Sendable {
        /// `share.coordinator.snapshot.update.records.per.snapshot`
        package var updatesPerSnapshot = 500
        /// `share.coordinator.cold.partition.snapshot.interval.ms`
        package var snapshotInterval = Interval.seconds(300)
        /// `share.coordinator.state.topic.prune.interval.ms`
        package var pruneInterval = Interval.seconds(300)

        package init() {}
    }

    struct Entry: Sendable {
        /// The last snapshot with all later updates.
        var current: ShareSnapshot
        var snapshotOffset: Offset
        var updateCount = 0
    }

    package typealias Decision = CommandResult<ShareRecord, [ShareStateEffect]>

    let policy: Policy
    private(set) var entries: [SharePartitionKey: Entry] = [:]
    /// The keys of `entries`, by group.
    private(set) var partitions: [ExactText: Set<TopicIDPartition>] = [:]
    private(set) var image = MetadataImage()
    /// The offset after the last applied record.
    private(set) var endOffset: Offset = 0
    var upkeep = Upkeep()

    package init(policy: Policy) {
        self.policy = policy
    }

    /// All share partitions in ascending order, with uncommitted changes.
    package var states: [(key: SharePartitionKey, state: ShareState)] {
        self.entries.map { (key: $0.key, state: $0.value.current.state) }.sorted { $0.key < $1.key }
    }

    /// The records that are stored as archiving, for the share partitions that have any.
    package var failedJobs: [SharePartitionKey: FailedJobs] {
        self.entries.compactMapValues { FailedJobs($0.current.state) }
    }

    /// The `failedJobs` of one group. Its work does not grow with the other groups.
    package func failedJobs(of group: ExactText) -> [SharePartitionKey: FailedJobs] {
        var found: [SharePartitionKey: FailedJobs] = [:]
        for partition in self.partitions[group, default: []] {
            let key = SharePartitionKey(group: group, partition: partition)
            found[key] = self.entries[key].flatMap { FailedJobs($0.current.state) }
        }
        return found
    }

    /// Takes new metadata. Called before `activated`.
    package mutating func metadataChanged(_ image: MetadataImage, hasDeletedTopics: Bool) {
        self.image = image
        if hasDeletedTopics { self.upkeep.mustCheckTopics = true }
    }

    // MARK: - Requests

    package mutating func handle(
        _ operation: ShareOperation, _ key: SharePartitionKey, _ argument: ShareState, call: CallID,
        _ context: MachineContext
    ) -> Decision {
        var records: [ShareRecord] = []
        var notices: [ShareStateEffect] = []
        let answer =
            self.refusal(of: operation, key, argument)
            ?? self.run(operation, key, argument, context, &records, &notices)
        return Decision(records: records, response: [.answer(call, answer)] + notices).needingLeadership()
    }

    private func refusal(of operation: ShareOperation, _ key: SharePartitionKey, _ argument: ShareState) -> ShareAnswer?
    {
        guard !key.group.text.isEmpty, key.partition.partition >= 0 else {
            return ShareAnswer(
                .invalidRequest, "the group id must not be empty, and the partition must not be negative")
        }
        if operation == .delete, self.image.isBinned(key.partition.topicID) { return nil }
        guard let partition = self.image.partition(key.partition) else {
            return ShareAnswer(.unknownTopicOrPartition, "the share coordinator does not know the partition")
        }
        let isOfLeader = operation == .read || operation == .write
        guard let stored = self.entries[key]?.current.state else {
            return isOfLeader ? ShareAnswer(.invalidRequest, "the share partition is not initialized") : nil
        }
        if isOfLeader, argument.leaderEpoch != .unknown, argument.leaderEpoch < stored.leaderEpoch {
            return ShareAnswer(.fencedLeaderEpoch, "the partition has a leader in epoch \(stored.leaderEpoch)")
        }
        // The loss report of that epoch would come too late.
        if operation == .read, argument.leaderEpoch > max(partition.leaderEpoch, stored.leaderEpoch) {
            return ShareAnswer(.coordinatorLoadInProgress, "the share coordinator does not know the leader epoch yet")
        }
        // A write with a higher epoch is from a deleted group of the same name.
        let isFenced =
            operation == .write
            ? argument.stateEpoch != stored.stateEpoch
            : operation == .initialize && argument.stateEpoch < stored.stateEpoch
        if isFenced, argument.stateEpoch != -1 {
            return ShareAnswer(.fencedStateEpoch, "the share partition was initialized in epoch \(stored.stateEpoch)")
        }
        return nil
    }

    private func run(
        _ operation: ShareOperation, _ key: SharePartitionKey, _ argument: ShareState, _ context: MachineContext,
        _ records: inout [ShareRecord], _ notices: inout [ShareStateEffect]
    ) -> ShareAnswer {
        let entry = self.entries[key]
        switch operation {
        case .initialize:
            // A repeated request must not make the leader choose the start offset again, which would skip records.
            if argument.startOffset < 0, entry?.current.state.stateEpoch == argument.stateEpoch { break }
            // Earlier elections say nothing about the new start offset.
            let known = entry?.current.state.leaderEpoch ?? 0
            let leaderEpoch =
                self.image.recentLossReports(of: key.partition, after: known).last?.leaderEpoch ?? known
            let state = ShareState(
                stateEpoch: argument.stateEpoch, leaderEpoch: leaderEpoch,
                startOffset: max(argument.startOffset, .unknown), finishedCount: argument.startOffset < 0 ? -1 : 0)
            records.append(Self.snapshot(key, state, after: entry, context))
        case .read:
            guard let entry else { break }
            var state = entry.current.state
            if argument.leaderEpoch > state.leaderEpoch {
                let lost = self.firstLostOffset(
                    of: key.partition, after: state.leaderEpoch, through: argument.leaderEpoch)
                if let lost, state.truncate(to: lost) { notices.append(.movedBack(key, to: lost)) }
                state.leaderEpoch = argument.leaderEpoch
                records.append(Self.snapshot(key, state, after: entry, context))
            }
            return ShareAnswer(state)
        case .write:
            if let entry { records.append(self.record(of: argument, key, entry, context)) }
        case .delete:
            if entry != nil { records.append(.snapshot(key, nil)) }
        case .summarize:
            var state = entry?.current.state ?? ShareState(stateEpoch: 0, leaderEpoch: 0)
            state.ranges = []
            return ShareAnswer(state)
        }
        return ShareAnswer()
    }

    private func record(
        of write: ShareState, _ key: SharePartitionKey, _ entry: Entry, _ context: MachineContext
    ) -> ShareRecord {
        var state = entry.current.state
        var write = write
        // A write that was delayed must not bring back records whose ranges are already dropped.
        if write.startOffset >= 0, write.startOffset < state.startOffset { write.finishedCount = state.finishedCount }
        // While the start offset stays, the number of finished records only grows.
        if write.startOffset == state.startOffset {
            write.finishedCount = max(write.finishedCount, state.finishedCount)
        }
        write.startOffset = max(write.startOffset, state.startOffset)
        write.leaderEpoch = max(write.leaderEpoch, state.leaderEpoch)
        guard entry.updateCount >= self.policy.updatesPerSnapshot else {
            write.stateEpoch = -1
            return .update(key, snapshotEpoch: entry.current.epoch, write)
        }
        state.add(write)
        return Self.snapshot(key, state, after: entry, context)
    }

    static func snapshot(
        _ key: SharePartitionKey, _ state: ShareState, after entry: Entry?, _ context: MachineContext
    ) -> ShareRecord {
        let epoch = entry.map { $0.current.epoch.addingClamped(1) } ?? 0
        return .snapshot(
            key, ShareSnapshot(epoch: epoch, state: state, createdAt: context.time, writtenAt: context.time))
    }

    // MARK: - The log

    package mutating func apply(_ record: ShareRecord, at offset: Offset, epoch: LeaderEpoch) {
        self.endOffset = offset + 1
        self.upkeep.startOffset = min(self.upkeep.startOffset ?? offset, offset)
        switch record {
        case .snapshot(let key, nil):
            self.entries[key] = nil
            self.partitions[key.group]?.remove(key.partition)
            if self.partitions[key.group]?.isEmpty == true { self.partitions[key.group] = nil }
        case .snapshot(let key, var snapshot?):
            let ranges = snapshot.state.ranges
            snapshot.state.ranges = []
            snapshot.state.ranges.merge(ranges, from: snapshot.state.startOffset)
            self.entries[key] = Entry(current: snapshot, snapshotOffset: offset)
            self.partitions[key.group, default: []].insert(key.partition)
        case .update(let key, let snapshotEpoch, let write):
            // If the snapshot was pruned, a later one follows.
            let empty = ShareSnapshot(
                epoch: snapshotEpoch, state: ShareState(stateEpoch: 0), createdAt: 0, writtenAt: 0)
            let count = self.entries.count
            self.entries[key, default: Entry(current: empty, snapshotOffset: offset)].add(write)
            if self.entries.count > count { self.partitions[key.group, default: []].insert(key.partition) }
        }
    }
}

extension ShareCoordinator.Entry {
    fileprivate mutating func add(_ write: ShareState) {
        self.current.state.add(write)
        self.updateCount += 1
    }
}

extension ShareState {
    fileprivate mutating func add(_ write: ShareState) {
        if write.startOffset >= 0 { self.startOffset = write.startOffset }
        self.leaderEpoch = max(self.leaderEpoch, write.leaderEpoch)
        self.finishedCount = write.finishedCount
        self.ranges.merge(write.ranges, from: self.startOffset)
    }
}
