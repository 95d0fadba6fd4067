package import Core

extension PartitionReplica {
    /// Applies a new state of the partition from the metadata image. The replica becomes leader or follower, or keeps
    /// its role.
    ///
    /// - Parameters:
    ///   - brokers: the status of the brokers of all replicas, including this one. A missing broker counts as not
    ///     registered.
    ///   - log: the current bounds of the log, which must be loaded before the first assignment.
    package mutating func partitionChanged(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], log: LogBounds, now: Instant,
        effects: inout ReplicaEffects
    ) -> AssignmentOutcome {
        if assignment.leader == self.localID {
            self.becomeLeader(assignment, brokers: brokers, log: log, now: now, effects: &effects)
        } else {
            self.becomeFollower(assignment, log: log, effects: &effects)
        }
    }

    /// Becomes or remains leader under `assignment`, which must name this broker as leader.
    ///
    /// If the leader epoch is new, it starts at the log end offset, and the driver must write it to the leader-epoch
    /// cache before anything is appended. If the leader epoch is unchanged, only the replicas and the ISR are updated;
    /// a pending proposal based on the same partition epoch remains pending.
    package mutating func becomeLeader(
        _ assignment: PartitionAssignment, brokers: [BrokerStatus], log: LogBounds, now: Instant,
        effects: inout ReplicaEffects
    ) -> AssignmentOutcome {
        precondition(assignment.leader == self.localID, "the assignment has another leader")
        precondition(assignment.replicas.contains(self.localID), "the leader is not a replica")
        guard assignment.partitionEpoch >= self.partitionEpoch, assignment.leaderEpoch >= self.leaderEpoch else {
            return .stale
        }
        let previous = self.takeLeader()
        let isNewEpoch = assignment.leaderEpoch > self.leaderEpoch
        var leader =
            previous ?? LeaderRole(epochStartOffset: log.endOffset, replicas: [], isr: [])
        if previous == nil { leader.firstEpoch = assignment.leaderEpoch }
        leader.notifySessions(effects: &effects)
        self.updateReplicas(of: &leader, assignment: assignment, brokers: brokers)
        if isNewEpoch || assignment.partitionEpoch > self.partitionEpoch || previous == nil {
            leader.isr = assignment.isr.sorted()
            leader.pending = nil
        }
        leader.newcomer = assignment.newcomer
        leader.recoveryState = .recovered
        leader.refreshFlags()
        self.log = log
        self.highWatermark = log.clamped(self.highWatermark)
        if isNewEpoch || previous == nil {
            leader.epochStartOffset = log.endOffset
            for index in leader.replicas.indices {
                leader.replicas[index].resetForNewEpoch(
                    epochStartOffset: log.endOffset, isNewLeader: previous == nil, now: now)
            }
            effects.epochStart = .init(leaderEpoch: assignment.leaderEpoch, startOffset: log.endOffset)
        }
        self.leaderEpoch = assignment.leaderEpoch
        self.partitionEpoch = assignment.partitionEpoch
        self.put(leader)
        if previous == nil { self.fetchWaiters.wakeAll(into: &effects.wokenFetches) }
        self.advanceHighWatermark(leader, now: now, effects: &effects)
        return isNewEpoch || previous == nil ? .newEpoch : .sameEpoch
    }

    /// Whether this replica has been leader without interruption from `epoch` on. If so, its log has changed since then
    /// only through its own appends. The removal of a follower starts a new epoch, but is not an interruption.
    package func leads(since epoch: LeaderEpoch) -> Bool {
        guard let first = self.leaderRole?.firstEpoch else { return false }
        return first <= epoch && epoch <= self.leaderEpoch
    }

    /// Becomes a follower, or a replica without a leader. A former leader completes all pending requests. Its log
    /// remains unchanged until the new leader's epochs show where to truncate it.
    package mutating func becomeFollower(
        _ assignment: PartitionAssignment, log: LogBounds, effects: inout ReplicaEffects
    ) -> AssignmentOutcome {
        precondition(assignment.leader != self.localID, "the assignment has this broker as leader")
        guard assignment.partitionEpoch >= self.partitionEpoch, assignment.leaderEpoch >= self.leaderEpoch else {
            return .stale
        }
        let isNewEpoch: Bool
        switch self.role {
        case .follower: isNewEpoch = assignment.leaderEpoch > self.leaderEpoch
        case .leader, .offline: isNewEpoch = true
        }
        self.notifySessions(effects: &effects)
        self.role = .follower(FollowerRole(leader: assignment.leader))
        self.log = log
        self.highWatermark = log.clamped(self.highWatermark)
        self.leaderEpoch = assignment.leaderEpoch
        self.partitionEpoch = assignment.partitionEpoch
        if isNewEpoch { self.dismissWaiters(error: .notLeaderOrFollower, effects: &effects) }
        return isNewEpoch ? .newEpoch : .sameEpoch
    }

    /// The replica was stopped or deleted, or its log directory failed. Completes all pending requests.
    ///
    /// - Parameter refusal: the error code for further requests: NOT_LEADER_OR_FOLLOWER or KAFKA_STORAGE_ERROR.
    package mutating func stopped(refusal: ErrorCode = .notLeaderOrFollower, effects: inout ReplicaEffects) {
        self.notifySessions(effects: &effects)
        self.role = .offline(OfflineRole(refusal: refusal))
        self.dismissWaiters(error: refusal, effects: &effects)
    }

    /// Applies a change of a broker's registration, fencing or controlled shutdown from the metadata image.
    package mutating func brokerChanged(_ status: BrokerStatus, now: Instant, effects: inout ReplicaEffects) {
        if status.id == self.localID {
            self.localBrokerEpoch = status.epoch ?? .unknown
            return
        }
        guard var leader = self.takeLeader() else { return }
        let before = self.lowWatermark(leader)
        if let index = leader.index(of: status.id), leader.replicas[index].status != status {
            leader.replicas[index].status = status
            leader.notifySessions(effects: &effects)
        }
        self.put(leader)
        self.noteLowWatermark(before: before, effects: &effects)
        self.advanceHighWatermark(leader, now: now, effects: &effects)
    }

    /// Keeps the state of existing followers and adds new ones without any state.
    private mutating func updateReplicas(
        of leader: inout LeaderRole, assignment: PartitionAssignment, brokers: [BrokerStatus]
    ) {
        for status in brokers where status.id == self.localID {
            self.localBrokerEpoch = status.epoch ?? .unknown
        }
        var replicas: [RemoteReplica] = []
        replicas.reserveCapacity(assignment.replicas.count - 1)
        for id in assignment.replicas where id != self.localID {
            let status = brokers.first { $0.id == id } ?? BrokerStatus(id: id, epoch: nil)
            if let index = leader.index(of: id) {
                leader.replicas[index].status = status
                replicas.append(leader.replicas[index])
            } else {
                replicas.append(RemoteReplica(id: id, status: status))
            }
        }
        leader.replicas = replicas
    }

    private mutating func dismissWaiters(error: ErrorCode, effects: inout ReplicaEffects) {
        self.produceWaiters.failAll(error: error, into: &effects.completedProduces)
        self.flushWaiters.failAll(error: error, into: &effects.completedProduces)
        self.writeWaiters.failAll(error: error, into: &effects.completedProduces)
        self.fetchWaiters.wakeAll(into: &effects.wokenFetches)
    }
}
