import Core

/// Replicas that are not the leader: they find the leader, fetch from it, and detect its failure.
extension RaftNode {
    // MARK: Leader announcements

    mutating func receiveBeginQuorumEpoch(
        _ request: RaftRequest.BeginQuorumEpoch, _ id: InboundRequestID, _ now: Instant,
        _ effects: inout [RaftEffect]
    ) {
        if let error = self.refusal(ofLeader: request.leaderID, epoch: request.epoch, naming: request.voter) {
            return effects.append(.respond(id, .beginQuorumEpoch(self.header(error))))
        }
        self.noteAnnounced(request.leaderID, epoch: request.epoch, endpoints: request.leaderEndpoints)
        if case .prospective(let state) = self.role, state.lostLeader?.id == request.leaderID,
            request.epoch == self.epoch
        {
            self.becomeFollower(of: request.leaderID, epoch: request.epoch, now, &effects)
        } else {
            self.observe(leaderID: request.leaderID, epoch: request.epoch, now, &effects)
        }
        var error = ErrorCode.noError
        if !self.isMeant(by: request.voter) {
            error = .invalidVoterKey
        } else if !self.canReach(leader: request.leaderID, epoch: request.epoch) {
            error = .inconsistentVoterSet
        } else if self.leaderID != request.leaderID {
            effects.append(.report(.secondLeader(request.leaderID, request.epoch)))
            error = .invalidRequest
        }
        effects.append(.respond(id, .beginQuorumEpoch(self.header(error))))
    }

    mutating func receiveEndQuorumEpoch(
        _ request: RaftRequest.EndQuorumEpoch, _ id: InboundRequestID, _ now: Instant,
        _ effects: inout [RaftEffect]
    ) {
        let candidates = request.preferredCandidates
        if let error = self.refusal(ofLeader: request.leaderID, epoch: request.epoch, naming: candidates.first) {
            return effects.append(.respond(id, .endQuorumEpoch(self.header(error))))
        }
        self.noteAnnounced(request.leaderID, epoch: request.epoch, endpoints: request.leaderEndpoints)
        if request.epoch > self.epoch {
            self.observe(leaderID: request.leaderID, epoch: request.epoch, now, &effects)
        }
        let place = candidates.firstIndex { $0.matches(self.configuration.local) } ?? candidates.count
        let delay = Interval(
            nanoseconds: RaftConfiguration.successionStep.nanoseconds * Int64(min(place, 64)))
        switch self.role {
        case .follower(var state) where state.leaderID == request.leaderID:
            state.isHearingLeader = false
            state.electionDeadline = min(state.electionDeadline, now + delay)
            self.role = .follower(state)
        case .unattached(var state) where self.mayStand && !self.isShuttingDown:
            state.electionDeadline = min(state.electionDeadline, now + delay)
            self.role = .unattached(state)
        case .unattached, .prospective, .candidate, .follower, .leader, .resigned:
            break
        }
        effects.append(.respond(id, .endQuorumEpoch(self.header())))
    }

    private func refusal(ofLeader leaderID: NodeID, epoch: LeaderEpoch, naming voter: ReplicaKey?) -> ErrorCode? {
        guard leaderID != self.localID, self.isWithinReach(epoch) else { return .invalidRequest }
        guard epoch >= self.epoch else { return .fencedLeaderEpoch }
        return self.accepts(from: leaderID, naming: voter) ? nil : .inconsistentVoterSet
    }

    /// The fetch timeout has expired.
    mutating func leaveLeader(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .follower(let state) = self.role else { return }
        guard self.mayStand, !self.isShuttingDown else {
            return self.becomeUnattached(epoch: self.epoch, now, &effects)
        }
        let lost = ProspectiveState.LostLeader(id: state.leaderID, isUnreachable: state.isLeaderUnreachable)
        self.becomeProspective(lostLeader: lost, now, &effects)
    }

    // MARK: Fetch requests

    /// A voter fetches again only when its whole log is durable, because the fetch offset acknowledges the records.
    func nextFetch(due: Instant) -> FollowerState.Fetching {
        self.mustFlushBeforeFetching && self.needsFlush ? .flushing : .due(due)
    }

    mutating func sendFetch(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .follower(var state) = self.role else { return }
        switch state.fetching {
        case .due(let due) where due <= now:
            var request = RaftRequest.fetch(self.fetch(maxWait: self.fetchMaxWait))
            if let voterRequest = self.voterRequest(of: state, now) {
                request = .changeVoters(voterRequest)
                state.nextVoterRequest = now + self.configuration.fetchTimeout
            } else {
                state.silenceDeadline = self.silenceDeadline(of: state, now)
            }
            state.fetching = .waitingForResponse
            self.role = .follower(state)
            self.send(request, to: state.leaderID, timeout: self.configuration.requestTimeout, now, &effects)
        case .snapshotDue(let download, let due) where due <= now:
            state.fetching = .waitingForSnapshotPiece(download)
            self.role = .follower(state)
            let request = RaftRequest.FetchSnapshot(
                epoch: self.epoch, replica: self.fetchingKey, snapshotID: download.snapshotID,
                position: download.position)
            self.send(
                .fetchSnapshot(request), to: state.leaderID, timeout: self.configuration.requestTimeout, now, &effects)
        case .due, .waitingForResponse, .appending, .flushing, .snapshotDue, .waitingForSnapshotPiece, .installing:
            break
        }
    }

    func fetch(maxWait: Interval) -> RaftRequest.Fetch {
        RaftRequest.Fetch(
            epoch: self.epoch, replica: self.fetchingKey, position: self.log.end, maxWait: maxWait,
            highWatermark: self.highWatermark ?? .unknown)
    }

    /// The search for the leader uses fetches, which acknowledge the log if they reach the leader.
    var maySendDiscovery: Bool { self.outstanding.isEmpty && !(self.mustFlushBeforeFetching && self.needsFlush) }

    /// Asks the next voter or bootstrap server for the leader.
    mutating func sendDiscovery(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .unattached(var state) = self.role, var discovery = state.discovery,
            discovery.nextAttempt <= now, self.maySendDiscovery
        else { return }
        var target: NodeID { discovery.targets[discovery.targetIndex % discovery.targets.count] }
        if target == self.silentVoter(now) { discovery.targetIndex += 1 }
        let next = target
        discovery.targetIndex += 1
        state.discovery = discovery
        self.role = .unattached(state)
        self.send(.fetch(self.fetch(maxWait: .zero)), to: next, timeout: self.discoveryTimeout(now), now, &effects)
    }

    // MARK: Fetch responses

    mutating func receiveFetchResponse(
        _ header: RaftResponse.Header, _ fetched: RaftResponse.Fetched, _ now: Instant,
        _ effects: inout [RaftEffect]
    ) {
        if case .unattached(var state) = self.role {
            state.discovery?.nextAttempt = now + self.configuration.retryBackoff
            self.role = .unattached(state)
        }
        guard case .follower(var state) = self.role else { return }
        guard header.error == .noError, header.epoch == self.epoch else {
            let isLeaderGone = header.error == .notLeaderOrFollower
            return self.retryFetch(state, isLeaderGone: isLeaderGone, now, &effects)
        }
        self.noteHeard(&state, now)
        state.wasCaughtUp = state.leaderHighWatermark >= 0 && self.log.endOffset >= state.leaderHighWatermark
        state.leaderHighWatermark = max(state.leaderHighWatermark, fetched.highWatermark)
        state.fetching = self.nextFetch(due: now)
        self.role = .follower(state)
        switch fetched.content {
        case .nothing:
            self.followHighWatermark(&effects)
        case .records(let range):
            guard range.lowerBound == self.log.endOffset, !range.isEmpty else {
                return self.retryFetch(state, isLeaderGone: false, now, &effects)
            }
            state.fetching = .appending
            self.role = .follower(state)
            effects.append(.appendFetchedRecords)
        case .divergingEpoch(let end):
            self.truncate(toLeadersEnd: end, now, &effects)
        case .snapshot(let snapshotID):
            self.beginSnapshot(snapshotID, now, &effects)
        }
    }

    /// Truncates the log to the end of the last epoch that it may have in common with the leader's log.
    private mutating func truncate(
        toLeadersEnd end: OffsetAndEpoch, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        guard case .follower(var state) = self.role else { return }
        let local = self.log.end(forEpoch: end.epoch)
        let offset = local.epoch == end.epoch ? min(local.offset, end.offset) : local.offset
        // A restart forgets the high watermark, but the voters change only after their previous set is committed.
        let proven: Offset = self.voterHistory.entries.dropLast().last?.offset ?? .unknown
        let highWatermark: Offset = max(self.highWatermark ?? 0, Offset(proven.rawValue + 1))
        guard offset >= highWatermark, offset < self.log.endOffset else {
            if offset < highWatermark {
                effects.append(.report(.truncationOfCommitted(to: offset, highWatermark: highWatermark)))
            }
            return self.retryFetch(state, isLeaderGone: false, now, &effects)
        }
        self.log.truncate(to: offset)
        self.voterHistory.truncate(to: offset)
        self.flushedOffset = min(self.flushedOffset, offset)
        self.truncationCount += 1
        effects.append(.truncate(to: offset))
        state.fetching = self.nextFetch(due: now)
        self.role = .follower(state)
    }

    /// Fetches again after a backoff. If the connection is lost, a voter soon starts an election, and an observer
    /// searches for a new leader immediately.
    mutating func retryFetch(
        _ state: FollowerState, isLeaderGone: Bool, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        let due = now + self.configuration.retryBackoff
        var state = state
        if case .waitingForSnapshotPiece(let download) = state.fetching {
            state.fetching = .snapshotDue(download, due)
        } else {
            state.fetching = self.nextFetch(due: due)
        }
        self.role = .follower(state)
        guard isLeaderGone, !state.isLeaderUnreachable else { return }
        guard self.mayStand else {
            self.becomeUnattached(epoch: self.epoch, now, &effects)
            if case .unattached(var state) = self.role {
                state.discovery?.nextAttempt = due
                self.role = .unattached(state)
            }
            return
        }
        self.giveUpLeader(&state, now)
        self.role = .follower(state)
    }

    /// A voter starts an election soon, and no longer rejects those of others.
    mutating func giveUpLeader(_ state: inout FollowerState, _ now: Instant) {
        let range = RaftConfiguration.leaderLossDelay
        let delay = range.lowerBound + self.randomInterval(below: range.upperBound - range.lowerBound)
        state.isLeaderUnreachable = true
        state.isHearingLeader = false
        state.electionDeadline = min(state.electionDeadline, now + delay)
    }

    /// Advances the high watermark to the leader's, limited by the local log end offset.
    mutating func followHighWatermark(_ effects: inout [RaftEffect]) {
        guard case .follower(let state) = self.role else { return }
        let offset = min(state.leaderHighWatermark, self.log.endOffset)
        guard offset >= 0, offset > self.highWatermark ?? .unknown else { return }
        self.highWatermark = offset
        effects.append(.highWatermarkAdvanced(to: offset))
    }

    /// The leader has responded.
    mutating func noteHeard(_ state: inout FollowerState, _ now: Instant) {
        state.isHearingLeader = true
        state.isLeaderUnreachable = false
        state.silenceDeadline = .distantFuture
        state.electionDeadline = now + self.configuration.fetchTimeout
        self.electionsLost = 0
        self.leaderHeardAt = now
    }
}
