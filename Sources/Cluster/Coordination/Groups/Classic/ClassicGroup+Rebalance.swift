import Core
import Messages
import Metadata
import Wire

extension ClassicGroup {
    /// Begins a rebalance, in which all members rejoin. If one is already in progress, checks whether the join phase is
    /// complete.
    ///
    /// - Parameter reason: the details for the log.
    mutating func rebalance(_ cause: RebalanceCause, _ reason: String, _ turn: inout Turn) {
        switch self.phase {
        case .preparingRebalance: self.completeJoinIfReady(&turn)
        case .empty, .completingRebalance, .stable: self.prepareRebalance(cause, reason, &turn)
        }
    }

    private mutating func prepareRebalance(_ cause: RebalanceCause, _ reason: String, _ turn: inout Turn) {
        if self.phase == .completingRebalance { self.callOffSync(&turn) }
        self.unsyncedMembers = []
        turn.effects.append(
            .event(.rebalanceStarted(group: self.id, generation: self.generation, cause: cause, reason: reason)))
        let isInitial = self.phase == .empty
        self.enter(.preparingRebalance, turn.context.time)
        if isInitial {
            let delay = turn.configuration.initialRebalanceDelay
            self.initialDelay = InitialDelay(current: delay, left: max(self.rebalanceTimeout - delay, .zero))
            self.startPhaseTimer(delay, &turn)
        } else if self.hasEveryoneJoined {
            self.completeJoin(&turn)
        } else {
            self.startPhaseTimer(self.rebalanceTimeout, &turn)
        }
    }

    /// Tells members that wait for their assignment to rejoin. They may still own their last one.
    private mutating func callOffSync(_ turn: inout Turn) {
        for member in self.orderedMembers {
            guard let call = self.members[member.id]?.takeSyncCall() else { continue }
            turn.answer(call, .sync(SyncGroupResponse(error: .rebalanceInProgress)))
            self.refreshSession(of: member.id, &turn)
        }
    }

    private mutating func enter(_ phase: Phase, _ time: Timestamp) {
        self.phase = phase
        self.phaseTimestamp = time
    }

    private mutating func startPhaseTimer(_ timeout: Interval, _ turn: inout Turn) {
        self.phaseDeadline.set(turn.context.now + timeout, GroupTimer(group: self.id, purpose: .rebalance), &turn)
    }

    // MARK: - The end of the join phase

    /// Ends the join phase if all members have joined, except during the initial delay of an empty group.
    mutating func completeJoinIfReady(_ turn: inout Turn) {
        guard self.phase == .preparingRebalance, self.initialDelay == nil, self.hasEveryoneJoined else { return }
        self.completeJoin(&turn)
    }

    /// The join phase or the initial delay has timed out.
    private mutating func joinTimedOut(_ turn: inout Turn) {
        guard var delay = self.initialDelay, delay.hasNewMember, delay.left > .zero else {
            self.completeJoin(&turn)
            return
        }
        let next = min(turn.configuration.initialRebalanceDelay, delay.left)
        delay = InitialDelay(current: next, left: max(delay.left - delay.current, .zero))
        self.initialDelay = delay
        self.startPhaseTimer(next, &turn)
    }

    /// Begins the next generation with the members that have joined, and all static members.
    private mutating func completeJoin(_ turn: inout Turn) {
        self.phaseDeadline.cancel()
        for member in self.orderedMembers where !member.isWaitingToJoin && !member.isStatic {
            self.remove(member.id, &turn)
        }
        guard self.members.isEmpty || self.electJoinedLeader() else {
            // Only static members that have not joined are left. Wait until their sessions expire or one of them joins.
            // This repeats, and their rebalance timeout may be 0.
            self.startPhaseTimer(max(self.rebalanceTimeout, .seconds(1)), &turn)
            return
        }
        self.initialDelay = nil
        self.generation = self.generation == .max ? 0 : self.generation + 1
        self.protocolName = self.chooseProtocol()
        self.subscribedTopics = self.readSubscriptions()
        guard !self.members.isEmpty else {
            self.enter(.empty, turn.context.time)
            turn.records.append(self.record(self.value()))
            return
        }
        self.enter(.completingRebalance, turn.context.time)
        self.unsyncedMembers = Set(self.members.keys)
        for member in self.orderedMembers {
            if let call = self.members[member.id]?.takeJoinCall() {
                self.joinedCount -= 1
                let response = self.joinResponse(to: member.id, withMembers: self.leader == member.id)
                turn.answer(call, .join(response))
            }
            self.members[member.id]?.isNew = false
            self.refreshSession(of: member.id, &turn)
        }
        self.startPhaseTimer(self.rebalanceTimeout, &turn)
    }

    /// - Returns: false if no member has joined.
    private mutating func electJoinedLeader() -> Bool {
        if let leader, self.members[leader]?.isWaitingToJoin == true { return true }
        let joined = self.members.values.lazy.filter(\.isWaitingToJoin).min { $0.order < $1.order }
        guard let joined else { return false }
        self.leader = joined.id
        return true
    }

    /// Each member votes for the first of its protocols that all members support. In a tie, the protocol with the
    /// earliest vote wins. Nil without members.
    func chooseProtocol() -> String? {
        var votes: [(name: String, count: Int)] = []
        for member in self.orderedMembers {
            let choice = member.protocols.first { self.supporterCounts[$0.name] == self.members.count }
            guard let choice else { continue }
            if let position = votes.firstIndex(where: { $0.name == choice.name }) {
                votes[position].count += 1
            } else {
                votes.append((choice.name, 1))
            }
        }
        var winner = votes.first
        for vote in votes where vote.count > winner?.count ?? 0 { winner = vote }
        return winner?.name
    }

    // MARK: - Time

    /// The join or sync phase has timed out.
    mutating func phaseTimerRang(_ instant: Instant, _ turn: inout Turn) {
        let timer = GroupTimer(group: self.id, purpose: .rebalance)
        guard self.phaseDeadline.rings(instant, timer, &turn) else { return }
        switch self.phase {
        case .empty: break
        case .preparingRebalance: self.joinTimedOut(&turn)
        case .completingRebalance, .stable:
            let silent = self.orderedMembers.map(\.id).filter(self.unsyncedMembers.contains)
            guard !silent.isEmpty else { return }
            for member in silent { self.remove(member, &turn) }
            let names = silent.joined(separator: ", ")
            self.rebalance(.memberExpired, "Removing [\(names)] on pending sync request expiration", &turn)
        }
    }

    /// The session of a member or pending id has timed out.
    mutating func sessionTimerRang(_ memberID: String, _ instant: Instant, _ turn: inout Turn) {
        let timer = GroupTimer(group: self.id, purpose: .session(member: memberID))
        if self.pendingMembers[memberID]?.rings(instant, timer, &turn) == true {
            self.remove(memberID, &turn)
            if self.phase == .preparingRebalance, self.hasEveryoneJoined { self.completeJoin(&turn) }
            return
        }
        guard self.members[memberID]?.session.rings(instant, timer, &turn) == true,
            self.members[memberID]?.isExcusedFromHeartbeats == false
        else { return }
        self.remove(memberID, &turn)
        turn.effects.append(.event(.memberExpired(group: self.id, member: memberID)))
        switch self.phase {
        case .empty: break
        case .preparingRebalance: if self.hasEveryoneJoined { self.completeJoin(&turn) }
        case .completingRebalance, .stable:
            self.rebalance(.memberExpired, "removing member \(memberID) on heartbeat expiration.", &turn)
        }
    }

    /// The coordinator has loaded the group, or converted it from a consumer group. Every member gets a new session timeout.
    mutating func activated(_ turn: inout Turn) {
        for member in self.orderedMembers { self.refreshSession(of: member.id, &turn) }
        if self.members.count > turn.configuration.memberCountMax {
            self.rebalance(
                .coordinator,
                "Freshly-loaded group \(self.id) (size \(self.members.count)) is over capacity "
                    + "\(turn.configuration.memberCountMax)", &turn)
        } else if self.phase == .stable, self.leader == nil {
            // Only a conversion stores members without a leader.
            self.rebalance(.protocolChanged, "Downgrade group \(self.id) from consumer to classic.", &turn)
        }
    }
}
