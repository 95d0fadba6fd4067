package import Core

/// Requests, responses and failures of other replicas.
extension RaftNode {
    /// Handles a request. Each request is answered with exactly one `respond` effect with this id, immediately or
    /// later.
    package mutating func receive(
        _ request: RaftRequest, id: InboundRequestID, now: Instant
    ) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        switch request {
        case .vote(let request): self.receiveVote(request, id, now, &effects)
        case .beginQuorumEpoch(let request): self.receiveBeginQuorumEpoch(request, id, now, &effects)
        case .endQuorumEpoch(let request): self.receiveEndQuorumEpoch(request, id, now, &effects)
        case .fetch(let request): self.receiveFetch(request, id, now, &effects)
        case .fetchSnapshot(let request): self.receiveFetchSnapshot(request, id, now, &effects)
        case .changeVoters(let request): self.receiveVoterRequest(request, id, now, &effects)
        case .supportedVersions: effects.append(.respond(id, .supportedVersions(self.header(), .supported)))
        }
        self.settle(now, &effects)
        return effects
    }

    /// Handles the response to the request `id`. Responses that are no longer expected are ignored.
    package mutating func receive(
        _ response: RaftResponse, to id: OutboundRequestID, now: Instant
    ) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if let request = self.takeOutstanding(id) {
            self.handle(response, to: request, now, &effects)
        }
        self.settle(now, &effects)
        return effects
    }

    /// Handles the failure of the request `id`.
    package mutating func requestFailed(
        _ id: OutboundRequestID, _ failure: RequestFailure, now: Instant
    ) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if let request = self.takeOutstanding(id) {
            self.handleFailure(of: request, failure, now, &effects)
        }
        self.settle(now, &effects)
        return effects
    }

    private mutating func handle(
        _ response: RaftResponse, to request: OutstandingRequest, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        let header = response.header
        let epochBefore = self.epoch
        let leaderBefore = self.leaderID
        if header.epoch >= epochBefore {
            if let leaderID = header.leaderID, let endpoint = header.leaderEndpoint {
                self.noteAnnounced(leaderID, epoch: header.epoch, endpoints: [endpoint])
            }
            self.observe(leaderID: header.leaderID, epoch: header.epoch, now, &effects)
            // The new role does not expect responses to requests of the previous one.
            if self.epoch != epochBefore || self.leaderID != leaderBefore { return }
        }
        // An observer has asked another voter about its silent leader.
        if case .follower(let state) = self.role, request.peer != state.leaderID { return }
        switch response {
        case .vote(let header, let isGranted)
        where self.isStanding && (header.epoch == self.epoch || header.error != .noError):
            self.receiveVoteResponse(header, isGranted: isGranted, from: request.peer, now, &effects)
        case .beginQuorumEpoch(let header) where header.error == .noError:
            self.noteNoticeAnswered(by: request.peer, now)
        case .endQuorumEpoch(let header) where header.error == .noError:
            self.noteEndAcknowledged(by: request.peer)
        case .fetch(let header, let fetched):
            self.receiveFetchResponse(header, fetched, now, &effects)
        case .fetchSnapshot(let header, let piece):
            self.receiveSnapshotPiece(header, piece, now, &effects)
        case .changeVoters(let header, _):
            self.receiveVoterResponse(header, now)
        case .supportedVersions(let header, _) where request.peer == Self.ownAddressID:
            self.noteOwnAddress(answers: header.error == .noError, now, &effects)
        case .supportedVersions(let header, let versions) where header.error == .noError:
            self.receiveSupportedVersions(versions, from: request.peer, &effects)
        case .supportedVersions(let header, _) where Self.wrongEndpointErrors.contains(header.error):
            self.refuseEndpoint(of: request.peer, header.error, &effects)
        case .vote, .beginQuorumEpoch, .endQuorumEpoch, .supportedVersions:
            self.handleFailure(of: request, .noAnswer, now, &effects)
        }
    }

    private var isStanding: Bool {
        switch self.role {
        case .prospective, .candidate: true
        case .unattached, .follower, .leader, .resigned: false
        }
    }

    /// Schedules the next attempt, depending on the role.
    mutating func handleFailure(
        of request: OutstandingRequest, _ failure: RequestFailure, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        switch self.role {
        case .unattached(var state):
            state.discovery?.nextAttempt = now + self.configuration.retryBackoff
            self.role = .unattached(state)
        case .prospective, .candidate:
            self.record(self.openVote(now), of: request.peer, now, &effects)
        case .follower(let state):
            guard request.peer == state.leaderID else { break }
            self.retryFetch(state, isLeaderGone: failure == .unreachable, now, &effects)
        case .leader where request.peer == Self.ownAddressID:
            self.noteOwnAddress(answers: false, now, &effects)
        case .leader(var state):
            self.noteNoticeFailed(to: request.peer, now, &state)
            self.role = .leader(state)
            self.failProbe(of: request.peer, &effects)
        case .resigned(var state):
            for index in state.unacknowledged.indices where state.unacknowledged[index].voter.id == request.peer {
                state.unacknowledged[index].due = now + self.configuration.retryBackoff
            }
            self.role = .resigned(state)
        }
    }
}
