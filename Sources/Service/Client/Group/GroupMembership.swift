package import Core

/// The next action of a group member.
package enum GroupStep: Hashable, Sendable {
    /// Send FindCoordinator to any broker.
    case findCoordinator
    /// Stop reading, because the partitions may be assigned to other members.
    case stopReading
    case join
    /// Get the number of partitions of these topics.
    case countPartitions([String])
    /// Send SyncGroup, with the assignments of all members if this member is the group leader.
    case sync([GroupAssignment])
    case fetchOffsets([TopicPartition])
    case read([TopicPartition: StartPosition])
    case heartbeat
    case commit([TopicPartition: Offset])
    case leave
    /// Do nothing until this time.
    case rest(until: Instant)
    /// The member has left the group, or failed with an error.
    case end(ClientError?)
}

/// The state of a member of a classic group. The driver carries out one action of `next` at a time and reports the result.
///
/// Transitions: joining -> assigning (group leader only) -> syncing -> starting (fetches offsets) -> reading; from any of
/// these -> releasing (rebalance or leave) -> joining or leaving -> ended. A permanent error leads directly to leaving.
package struct GroupMembership: Equatable, Sendable {
    enum Phase: Equatable, Sendable {
        case joining
        case assigning([GroupSubscriber])
        case syncing([GroupAssignment])
        case starting([TopicPartition])
        case reading
        /// Commits offsets before the partitions are assigned to other members.
        case releasing
        case leaving
        case ended
    }

    let heartbeatInterval: Interval
    let commitInterval: Interval
    let retryBackoff: Interval
    let leaveMax: Interval
    let reset: ConsumerConfiguration.Reset

    package private(set) var coordinator: NodeID?
    /// Empty until the coordinator has assigned it.
    package private(set) var memberID = ""
    package private(set) var generation: Int32 = -1
    var phase = Phase.joining
    /// The next offset to consume of each assigned partition.
    private var positions: [TopicPartition: Offset] = [:]
    private var committed: [TopicPartition: Offset] = [:]
    /// The numbers of partitions that this member used for the assignment as the group leader.
    private var partitionCounts: [String: Int] = [:]
    private var isReading = false
    private var starts: [TopicPartition: StartPosition]?
    private var heartbeatAt = Instant(nanoseconds: 0)
    private var commitAt = Instant(nanoseconds: 0)
    private var retryAt: Instant?
    private var leaveBy: Instant?
    /// The error that made the member leave.
    private var failure: ClientError?

    package init(_ configuration: GroupConsumerConfiguration) {
        self.heartbeatInterval = configuration.heartbeatInterval
        self.commitInterval = configuration.commitInterval
        self.retryBackoff = configuration.retryBackoff
        self.leaveMax = configuration.leaveMax
        self.reset = configuration.consumer.reset
    }

    /// Offsets of consumed records that are not committed.
    package var uncommitted: [TopicPartition: Offset] { self.positions.filter { self.committed[$0.key] != $0.value } }

    // MARK: Next action

    package mutating func next(now: Instant) -> GroupStep {
        if self.isReading, !self.mayRead {
            self.isReading = false
            return .stopReading
        }
        if let leaveBy = self.leaveBy, now >= leaveBy || self.memberID.isEmpty { self.phase = .ended }
        if self.phase == .ended { return .end(self.failure) }
        if let retryAt = self.retryAt, now < retryAt { return .rest(until: retryAt) }
        self.retryAt = nil
        if self.mayRead, let starts = self.starts {
            self.starts = nil
            self.isReading = true
            return .read(starts)
        }
        guard self.coordinator != nil else { return .findCoordinator }
        return self.nextForCoordinator(now: now)
    }

    private var mayRead: Bool {
        switch self.phase {
        case .reading: true
        case .joining, .assigning, .syncing, .starting, .releasing, .leaving, .ended: false
        }
    }

    private mutating func nextForCoordinator(now: Instant) -> GroupStep {
        switch self.phase {
        case .joining: return .join
        case .assigning(let members): return .countPartitions(Set(members.flatMap(\.topics)).sorted())
        case .syncing(let assignments): return .sync(assignments)
        case .starting(let partitions):
            // Pending transactional offsets may delay this phase, so the member has to send heartbeats.
            return now >= self.heartbeatAt ? .heartbeat : .fetchOffsets(partitions)
        case .reading:
            if now >= self.heartbeatAt { return .heartbeat }
            if now >= self.commitAt {
                let uncommitted = self.uncommitted
                if !uncommitted.isEmpty { return .commit(uncommitted) }
                self.commitAt = now + self.commitInterval
            }
            return .rest(until: min(self.heartbeatAt, self.commitAt))
        case .releasing:
            let uncommitted = self.uncommitted
            if !uncommitted.isEmpty { return .commit(uncommitted) }
            self.forgetPartitions()
            self.phase = self.leaveBy == nil ? .joining : .leaving
            return self.leaveBy == nil ? .join : .leave
        case .leaving: return .leave
        case .ended: return .end(self.failure)
        }
    }

    // MARK: Events

    package mutating func foundCoordinator(_ node: NodeID) {
        self.coordinator = node
    }

    /// The coordinator cannot be reached or is unknown.
    package mutating func lostCoordinator(now: Instant) {
        self.coordinator = nil
        self.retryAt = now + self.retryBackoff
    }

    /// The records before `offset` were consumed.
    package mutating func consumed(_ partition: TopicPartition, upTo offset: Offset) {
        guard self.positions[partition] != nil || self.isReading else { return }
        self.positions[partition] = offset
    }

    /// The topic of a partition was deleted, so its offsets must not be committed.
    package mutating func forgetOffsets(of partition: TopicPartition) {
        self.positions[partition] = nil
        self.committed[partition] = nil
    }

    /// Commits the offsets and leaves the group.
    package mutating func leave(now: Instant) {
        guard self.leaveBy == nil else { return }
        self.leaveBy = now + self.leaveMax
        self.retryAt = nil
        self.phase = .releasing
    }

    /// A permanent error has occurred. The member leaves without a commit, so that the other members need not wait until
    /// its session expires. It ends with the error, unless it had already begun to leave.
    package mutating func fail(_ error: ClientError, now: Instant) {
        if self.leaveBy == nil { self.failure = error }
        self.leave(now: now)
        self.phase = self.phase == .releasing ? .leaving : .ended
    }

    /// The response to `countPartitions`. Topics that do not exist have no partitions.
    package mutating func counted(_ counts: [String: Int]) {
        guard case .assigning(let members) = self.phase else { return }
        self.partitionCounts = counts
        self.phase = .syncing(GroupAssignment.range(members, partitionCounts: counts))
    }

    /// The topics that this member has assigned as the group leader. It rebalances the group when they get new partitions.
    package var countedTopics: [String] { self.partitionCounts.keys.sorted() }

    /// The current numbers of partitions of `countedTopics`.
    package mutating func recounted(_ counts: [String: Int]) {
        // A broker that is starting may not know the topic yet, and a deleted topic needs no new assignment.
        let hasChanged = counts.contains { $0.value > 0 && $0.value != self.partitionCounts[$0.key] }
        if hasChanged, case .reading = self.phase { self.phase = .releasing }
    }

    /// The response to `join`. The coordinator may first assign a member id to join with.
    package mutating func joined(
        _ code: ErrorCode, memberID: String, generation: Int32, members: [GroupSubscriber]?, now: Instant
    ) {
        guard self.leaveBy == nil else {
            // The member id is needed to leave.
            if !memberID.isEmpty { self.memberID = memberID }
            return
        }
        if code == .memberIDRequired {
            self.memberID = memberID
            return
        }
        if GroupErrorAction(code) == .rejoin {
            self.retryAt = now + self.retryBackoff
            return
        }
        guard self.accept(code, "joining", now: now) else { return }
        self.memberID = memberID
        self.generation = generation
        self.heartbeatAt = now + self.heartbeatInterval
        self.partitionCounts = [:]
        self.phase = members.map { .assigning($0) } ?? .syncing([])
    }

    package mutating func synced(_ code: ErrorCode, _ partitions: [TopicPartition], now: Instant) {
        guard self.accept(code, "synchronizing with", now: now), case .syncing = self.phase else { return }
        self.heartbeatAt = now + self.heartbeatInterval
        self.phase = .starting(partitions)
        if partitions.isEmpty { self.begin([:], now: now) }
    }

    /// - Parameter offsets: the committed offsets; negative or missing if there is none.
    package mutating func fetchedOffsets(_ code: ErrorCode, _ offsets: [TopicPartition: Offset], now: Instant) {
        guard self.accept(code, "reading the offsets of", now: now), case .starting(let partitions) = self.phase else {
            return
        }
        var starts: [TopicPartition: StartPosition] = [:]
        for partition in partitions {
            if let offset = offsets[partition], offset >= 0 {
                starts[partition] = .offset(offset)
                self.positions[partition] = offset
                self.committed[partition] = offset
                continue
            }
            switch self.reset {
            case .earliest: starts[partition] = .earliest
            case .latest: starts[partition] = .latest
            case .none:
                return self.fail(ClientError(.invalidArgument, "the group has no offset for \(partition)"), now: now)
            }
        }
        self.begin(starts, now: now)
    }

    private mutating func begin(_ starts: [TopicPartition: StartPosition], now: Instant) {
        self.starts = starts
        self.commitAt = now + self.commitInterval
        self.phase = .reading
    }

    package mutating func answeredHeartbeat(_ code: ErrorCode, now: Instant) {
        self.heartbeatAt = now + self.heartbeatInterval
        _ = self.accept(code, "sending a heartbeat to", now: now)
    }

    /// - Parameter codes: the error of each partition.
    package mutating func answeredCommit(
        _ offsets: [TopicPartition: Offset], _ codes: [TopicPartition: ErrorCode], now: Instant
    ) {
        var refusal = ErrorCode.noError
        for (partition, offset) in offsets.sorted(by: { $0.key < $1.key }) {
            let code = codes[partition] ?? .unknownServerError
            switch code {
            // Offsets of deleted topics cannot be committed.
            case .noError, .unknownTopicOrPartition, .unknownTopicID: self.committed[partition] = offset
            default: refusal = code
            }
        }
        if refusal == .noError {
            self.commitAt = now + self.commitInterval
        } else if GroupErrorAction(refusal) == .rejoin {
            // The rebalance no longer accepts commits of this generation.
            self.rejoin()
        } else {
            _ = self.accept(refusal, "committing offsets of", now: now)
        }
    }

    package mutating func answeredLeave(_ code: ErrorCode, now: Instant) {
        switch GroupErrorAction(code) {
        case .findCoordinator: self.lostCoordinator(now: now)
        case .retry: self.retryAt = now + self.retryBackoff
        case .proceed, .rejoin, .rejoinLate, .rejoinAsNew, .fail: self.phase = .ended
        }
    }

    // MARK: Errors

    /// Handles the error of a response. Returns whether there was none.
    private mutating func accept(_ code: ErrorCode, _ what: String, now: Instant) -> Bool {
        switch GroupErrorAction(code) {
        case .proceed: return true
        case .retry: self.retryAt = now + self.retryBackoff
        case .findCoordinator: self.lostCoordinator(now: now)
        case .rejoin: self.phase = .releasing
        case .rejoinLate: self.rejoin()
        case .rejoinAsNew:
            self.memberID = ""
            self.rejoin()
        case .fail:
            let cause = code == .inconsistentGroupProtocol ? "it is of another kind, or uses other assignors" : nil
            self.fail(.refused(code, cause, "\(what) the group"), now: now)
        }
        return false
    }

    /// Rejoins without a commit, which would be rejected. The group continues at the last committed offsets.
    private mutating func rejoin() {
        self.forgetPartitions()
        self.phase = self.leaveBy == nil ? .joining : .leaving
    }

    private mutating func forgetPartitions() {
        self.positions = [:]
        self.committed = [:]
    }
}
