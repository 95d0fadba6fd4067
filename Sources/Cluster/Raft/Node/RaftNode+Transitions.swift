import Core

/// The role transitions listed in `RaftRole`.
extension RaftNode {
    /// Becomes unattached in `epoch`, which may be the current one.
    mutating func becomeUnattached(
        epoch: LeaderEpoch, electionDeadline: Instant? = nil, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        precondition(epoch >= self.epoch)
        let hadLeader = self.announcedLeaderID != nil
        let deadline = electionDeadline ?? min(self.pendingElection, now + self.randomElectionTimeout())
        let parked = self.leaveRole(now, &effects)
        if epoch > self.epoch {
            self.election = ElectionState(epoch: epoch, isCatchingUp: self.election.isCatchingUp)
            effects.persist(self.election)
        }
        self.role = .unattached(self.unattachedState(electionDeadline: deadline, now: now))
        if hadLeader { effects.append(.leaderLost(epoch)) }
        self.refuse(parked, &effects)
    }

    func unattachedState(electionDeadline: Instant, now: Instant) -> UnattachedState {
        var state = UnattachedState(
            electionDeadline: self.mayStand && !self.isShuttingDown ? electionDeadline : .distantFuture)
        let targets = self.discoveryTargets
        if !targets.isEmpty {
            state.discovery = UnattachedState.Discovery(
                nextAttempt: now, targets: targets, targetIndex: Int(self.nextRequestID.rawValue))
        }
        return state
    }

    /// Starts a pre-vote.
    mutating func becomeProspective(
        lostLeader: ProspectiveState.LostLeader?, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        precondition(self.mayStand && !self.isShuttingDown)
        _ = self.leaveRole(now, &effects)
        let state = ProspectiveState(
            tally: VoteTally(voters: self.voters, local: self.localID, silent: self.silentVoter(now), now: now),
            electionDeadline: now + self.randomElectionTimeout(), lostLeader: lostLeader)
        self.role = .prospective(state)
        if state.tally.isWon { self.becomeCandidate(now, &effects) }
    }

    /// Enters a new epoch and votes for itself.
    mutating func becomeCandidate(_ now: Instant, _ effects: inout [RaftEffect]) {
        let hadLeader = self.announcedLeaderID != nil
        _ = self.leaveRole(now, &effects)
        self.election = ElectionState(
            epoch: self.epoch + 1, voted: self.configuration.local, isCatchingUp: self.election.isCatchingUp)
        effects.persist(self.election)
        if hadLeader { effects.append(.leaderLost(self.epoch)) }
        let tally = VoteTally(voters: self.voters, local: self.localID, silent: self.silentVoter(now), now: now)
        self.role = .candidate(
            CandidateState(tally: tally, electionDeadline: now + self.randomElectionTimeout()))
        if tally.isWon { self.becomeLeader(elected: tally.grantingVoters, now, &effects) }
    }

    mutating func becomeLeader(elected grantingVoters: [ReplicaKey], _ now: Instant, _ effects: inout [RaftEffect]) {
        _ = self.leaveRole(now, &effects)
        precondition(self.election.voted == self.configuration.local && self.election.leaderID == nil)
        self.electionsLost = 0
        self.election.leaderID = self.localID
        self.election.isCatchingUp = false
        effects.persist(self.election)
        let voters = self.voters
        self.role = .leader(
            LeaderState(epochStartOffset: self.log.endOffset, voters: voters, local: self.configuration.local, now: now)
        )
        var change = LeaderChange(
            epoch: self.epoch, leaderID: self.localID, voters: voters.voters, grantingVoters: grantingVoters)
        if self.log.endOffset == 0 { change.initialVoters = self.voterHistory.initial }
        effects.append(.appendLeaderChange(change))
        effects.append(.becameLeader(self.epoch))
    }

    mutating func becomeFollower(
        of leaderID: NodeID, epoch: LeaderEpoch, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        precondition(leaderID != self.localID && epoch >= self.epoch)
        let isKnown = self.announcedLeaderID == leaderID && epoch == self.epoch
        let parked = self.leaveRole(now, &effects)
        let voted = epoch == self.epoch ? self.election.voted : nil
        let election = ElectionState(
            epoch: epoch, leaderID: leaderID, voted: voted, isCatchingUp: self.election.isCatchingUp)
        if election != self.election {
            self.election = election
            effects.persist(election)
        }
        self.role = .follower(
            FollowerState(
                leaderID: leaderID, electionDeadline: now + self.configuration.fetchTimeout,
                nextVoterRequest: now, fetching: self.nextFetch(due: now)))
        if !isKnown { effects.append(.becameFollower(of: leaderID, epoch)) }
        self.refuse(parked, &effects)
    }

    /// Resigns as leader without leaving the epoch, and sends the preferred successors to the voters.
    mutating func becomeResigned(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .leader(let leader) = self.role else { return }
        let parked = self.leaveRole(now, &effects)
        // Successors with equal logs are sorted by their ids.
        let successors = leader.voters.sorted {
            ($1.fetchOffset, $0.replica) < ($0.fetchOffset, $1.replica)
        }
        // A removed leader soon searches for its successor, which does not announce itself to observers.
        let delay = self.mayStand ? self.randomElectionTimeout() : RaftConfiguration.leaderLossDelay.upperBound
        self.role = .resigned(
            ResignedState(
                preferredCandidates: successors.map(\.replica),
                unacknowledged: leader.voters.map { ResignedState.Notice(voter: $0.replica, due: now) },
                electionDeadline: self.isShuttingDown ? .distantFuture : now + delay))
        effects.append(.leaderLost(self.epoch))
        self.refuse(parked, &effects)
    }

    /// Handles a higher epoch, or the leader of the current epoch.
    mutating func observe(
        leaderID: NodeID?, epoch: LeaderEpoch, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        if let leaderID, leaderID != self.localID, self.canReach(leader: leaderID, epoch: epoch) {
            if epoch > self.epoch || self.mayFollow(leaderID) {
                self.becomeFollower(of: leaderID, epoch: epoch, now, &effects)
            }
        } else if epoch > self.epoch {
            self.becomeUnattached(epoch: epoch, now, &effects)
        }
    }

    /// Whether `leaderID` is a valid leader of the current epoch that this replica does not follow yet.
    private func mayFollow(_ leaderID: NodeID) -> Bool {
        switch self.role {
        case .unattached, .candidate: self.election.leaderID == nil || self.election.leaderID == leaderID
        case .prospective(let state): state.lostLeader == nil && self.election.leaderID ?? leaderID == leaderID
        case .follower, .leader, .resigned: false
        }
    }

    /// Ends the current role. Its requests are dropped, and a leader resigns. Returns the delayed fetches of the
    /// leader.
    private mutating func leaveRole(_ now: Instant, _ effects: inout [RaftEffect]) -> [LeaderState.ParkedFetch] {
        self.outstanding.removeAll()
        guard case .leader(let leader) = self.role else { return [] }
        self.leaderHeardAt = now
        self.abandonVoterChange(&effects)
        effects.append(.resigned(self.epoch))
        return leader.parked
    }

    private func refuse(_ parked: [LeaderState.ParkedFetch], _ effects: inout [RaftEffect]) {
        for fetch in parked {
            effects.append(.respond(fetch.id, .fetch(self.header(.notLeaderOrFollower), .nothing)))
        }
    }

    /// The leader of this epoch that was last reported by an effect. A pre-vote does not withdraw it, because the other
    /// voters may still be in contact with the leader.
    private var announcedLeaderID: NodeID? {
        if case .prospective(let state) = self.role { state.lostLeader?.id } else { self.leaderID }
    }

    /// When the current role would have started an election.
    private var pendingElection: Instant {
        switch self.role {
        case .unattached(let state): state.electionDeadline
        case .prospective(let state): state.electionDeadline
        case .candidate(let state): state.electionDeadline
        case .follower(let state): state.electionDeadline
        case .leader, .resigned: .distantFuture
        }
    }

    /// The header of all responses. It does not contain a leader that this replica cannot reach.
    func header(_ error: ErrorCode = .noError) -> RaftResponse.Header {
        var leaderID = self.leaderID
        if case .follower(let follower) = self.role, follower.isLeaderUnreachable { leaderID = nil }
        return RaftResponse.Header(error: error, leaderID: leaderID, epoch: self.epoch)
    }
}
