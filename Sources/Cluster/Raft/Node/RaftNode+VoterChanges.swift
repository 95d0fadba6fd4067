package import Core

/// The leader changes the voter set (KIP-853).
///
/// A change adds or removes one voter, so that every majority of the old set overlaps every majority of the new one. It
/// begins only when the previous change and a record of the leader's own epoch are committed. Otherwise two sets without
/// such an overlap could be in use.
extension RaftNode {
    private struct Refusal {
        var error: ErrorCode
        var message: String

        init(_ error: ErrorCode, _ message: String) {
            self.error = error
            self.message = message
        }
    }

    /// A voter's endpoints are in every Voters record, which must stay small.
    private static let endpointCountMax = 32
    /// The longest name in the DNS.
    private static let nameBytesMax = 255

    // MARK: Requests

    mutating func receiveVoterRequest(
        _ request: VoterRequest, _ id: InboundRequestID, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        if let refusal = self.refusal(of: request, now) { return self.respond(id, refusal, &effects) }
        guard case .leader(var leader) = self.role else { return }
        let patience = now + self.configuration.fetchTimeout
        switch request {
        case .add(let key, let endpoints, let timeout, let waitsForCommit):
            leader.change = VoterChange(
                requestID: id, voters: self.voters, phase: .probing(Voter(key: key, endpoints: endpoints)),
                deadline: min(now + timeout, patience), commitDeadline: waitsForCommit ? now + timeout : nil)
        case .remove(let key):
            leader.change = VoterChange(
                requestID: id, voters: self.voters.removing(key.id), phase: .confirming(since: now, isRepeat: false),
                deadline: patience,
                commitDeadline: patience + self.configuration.requestTimeout)
        case .update(let voter, _) where !self.isDynamic:
            leader.reportedVoters.removeAll { $0.key.id == voter.key.id }
            leader.reportedVoters.append(voter)
            self.respond(id, nil, &effects)
        case .update(let voter, _) where self.voters[voter.key.id]?.isSame(as: voter) == true:
            self.respond(id, nil, &effects)
        case .update(let voter, _):
            // Elections need the address, and only a leader can correct it. The voter does not fetch during the probe.
            let name = self.configuration.listenerName
            let hasMoved = voter.endpoints.named(name) != self.voters[voter.key.id]?.endpoints.named(name)
            leader.change = VoterChange(
                requestID: id, voters: self.voters.setting(voter), phase: hasMoved ? .probing(voter) : .ready,
                deadline: now + self.configuration.fetchMaxWait, commitDeadline: nil)
        }
        self.role = .leader(leader)
        // Voters that are alive fetch again at once.
        if case .remove = request { self.answerParked(now, &effects) { _ in true } }
    }

    private func refusal(of request: VoterRequest, _ now: Instant) -> Refusal? {
        switch request {
        case .add(let key, let endpoints, _, _):
            if let refusal = self.refusal(of: key, endpoints) ?? self.refusalOfChange(needsDynamic: true) {
                return refusal
            }
            guard let voter = self.voters[key.id] else { return nil }
            let remedy =
                voter.key == key ? "" : " with the directory id \(voter.key.directoryID); remove that one first"
            return Refusal(.duplicateVoter, "Node \(key.id) is already a voter\(remedy).")
        case .remove(let key):
            if let refusal = self.refusal(of: key, nil) ?? self.refusalOfChange(needsDynamic: true) { return refusal }
            guard self.voters.contains(key) else { return self.notFound(key) }
            guard self.voters.voters.count > 1 else {
                return Refusal(.voterNotFound, "The last voter cannot be removed.")
            }
            return self.refusalOfReplacement(of: key, now)
        case .update(let voter, let epoch):
            guard epoch == self.epoch else {
                let error: ErrorCode = epoch < self.epoch ? .fencedLeaderEpoch : .unknownLeaderEpoch
                return Refusal(error, "The current epoch is \(self.epoch).")
            }
            if let refusal = self.refusal(of: voter.key, voter.endpoints) ?? self.refusalOfChange(needsDynamic: false) {
                return refusal
            }
            guard voter.kraftVersions.contains(self.kraftVersion) else { return self.unsupported(by: voter.key.id) }
            return self.voters.contains(voter.key) ? nil : self.notFound(voter.key)
        }
    }

    /// Checks that this replica is leader and that the voter of a request is well-formed.
    private func refusal(of key: ReplicaKey, _ endpoints: [QuorumEndpoint]?) -> Refusal? {
        guard self.isLeader else { return Refusal(.notLeaderOrFollower, "This node does not lead the quorum.") }
        guard key.id >= 0, key.directoryID != .zero else {
            return Refusal(.invalidRequest, "A voter needs a node id and a directory id.")
        }
        guard let endpoints else { return nil }
        guard endpoints.named(self.configuration.listenerName) != nil else {
            return Refusal(
                .invalidRequest, "The voter has no endpoint for the listener \(self.configuration.listenerName).")
        }
        let names = endpoints.flatMap { [$0.listenerName, $0.host] }
        guard endpoints.count <= Self.endpointCountMax, Set(endpoints.map(\.listenerName)).count == endpoints.count,
            names.allSatisfy({ (1...Self.nameBytesMax).contains($0.utf8.count) })
        else {
            return Refusal(
                .invalidRequest,
                "A voter has at most \(Self.endpointCountMax) endpoints, one for each listener. Their names and hosts "
                    + "have 1 to \(Self.nameBytesMax) bytes.")
        }
        return nil
    }

    /// Checks that a voter has stopped if another directory runs with its node id. Two controllers that join
    /// automatically would otherwise remove each other without end.
    private func refusalOfReplacement(of key: ReplicaKey, _ now: Instant) -> Refusal? {
        guard case .leader(let leader) = self.role else { return nil }
        let recently = now - self.configuration.fetchTimeout
        guard
            let twin = leader.observers.first(where: { $0.replica.id == key.id && $0.lastFetch ?? recently > recently })
        else { return nil }
        let voter = leader.voters.first { $0.replica == key }
        let lastSign = voter.map { $0.lastFetch ?? leader.electedAt } ?? now
        guard lastSign > recently else { return nil }
        guard lastSign > twin.firstContact ?? now else {
            return Refusal(.requestTimedOut, "\(key) may still run beside \(twin.replica); try again.")
        }
        return Refusal(
            .invalidRequest,
            "Both \(key) and \(twin.replica) are running. Stop one of them, or give the new one another node.id.")
    }

    /// Checks that a change can begin now.
    private func refusalOfChange(needsDynamic: Bool) -> Refusal? {
        guard case .leader(let leader) = self.role else {
            return Refusal(.notLeaderOrFollower, "This node does not lead the quorum.")
        }
        guard leader.isEstablished else {
            return Refusal(.requestTimedOut, "The leader has not committed a record in its epoch yet; try again.")
        }
        guard leader.change == nil, self.areVotersCommitted else {
            return Refusal(.requestTimedOut, "The previous change of the voters is not committed yet; try again.")
        }
        guard self.isDynamic || !needsDynamic else {
            return Refusal(.unsupportedVersion, "The voters are static. Upgrade the feature kraft.version to 1 first.")
        }
        return nil
    }

    private func notFound(_ key: ReplicaKey) -> Refusal {
        let voters = self.voters.voters.map(\.description).joined(separator: ", ")
        return Refusal(.voterNotFound, "\(key) is not a voter. The voters are \(voters).")
    }

    private func unsupported(by id: NodeID) -> Refusal {
        Refusal(.invalidRequest, "Node \(id) does not support kraft.version \(self.kraftVersion).")
    }

    private func respond(_ id: InboundRequestID, _ refusal: Refusal?, _ effects: inout [RaftEffect]) {
        effects.append(.respond(id, .changeVoters(self.header(refusal?.error ?? .noError), message: refusal?.message)))
    }

    // MARK: The upgrade of kraft.version

    /// Why a static quorum cannot be upgraded to `kraft.version` 1 now; nil if it can or if it is dynamic.
    package var upgradeObstacle: String? { self.refusalOfUpgrade?.message }

    /// Writes the static voters into the log with their directory ids, which makes `kraft.version` 1. The response is
    /// `RaftResponse.changeVoters`, when the record is committed.
    package mutating func upgradeKRaftVersion(id: InboundRequestID, now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        let refusal = self.refusalOfUpgrade
        if refusal == nil, !self.isDynamic, case .leader(var leader) = self.role {
            let deadline = now + self.configuration.checkQuorumTimeout
            leader.change = VoterChange(
                requestID: id, voters: VoterSet(members: self.reportedVoters(of: leader)), phase: .ready,
                deadline: deadline, commitDeadline: deadline)
            self.role = .leader(leader)
        } else {
            self.respond(id, refusal, &effects)
        }
        self.settle(now, &effects)
        return effects
    }

    private var refusalOfUpgrade: Refusal? {
        guard !self.isDynamic else { return nil }
        if let refusal = self.refusalOfChange(needsDynamic: false) { return refusal }
        guard case .leader(let leader) = self.role else { return nil }
        let ready = self.reportedVoters(of: leader).filter { $0.kraftVersions.contains(1) && !$0.endpoints.isEmpty }
        let missing = self.voters.voters.map(\.id).filter { id in !ready.contains { $0.key.id == id } }
        guard !missing.isEmpty else { return nil }
        return Refusal(
            .invalidUpdateVersion,
            "These voters have not told the leader that they support it: \(Self.list(missing)). All voters must be "
                + "running, in a version that can change voters.")
    }

    /// The voters keep their configured addresses, which are known to work. Each then updates its own.
    private func reportedVoters(of leader: LeaderState) -> [Voter] {
        (leader.reportedVoters.filter { $0.key.id != self.localID } + [self.localVoter]).map { reported in
            let configured = self.voters[reported.key.id]?.endpoints ?? []
            var voter = reported
            voter.endpoints = reported.endpoints.map { configured.named($0.listenerName) ?? $0 }
            return voter
        }
    }

    private static func list(_ ids: [NodeID]) -> String { ids.map { "\($0)" }.joined(separator: ", ") }

    // MARK: Progress

    /// Whether this replica leads and works on a change, which need not be in the log yet.
    package var isChangingVoters: Bool {
        if case .leader(let leader) = self.role { leader.change != nil } else { false }
    }

    /// Takes the change as far as it can go now. A removed leader resigns when its removal is committed.
    mutating func advanceVoterChange(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .leader(var leader) = self.role else { return }
        if self.mayRecordOwnEndpoints(leader), self.refusalOfChange(needsDynamic: true) == nil {
            leader.change = VoterChange(
                requestID: nil, voters: self.voters.setting(self.localVoter), phase: .ready,
                deadline: .distantFuture, commitDeadline: nil)
            self.role = .leader(leader)
        }
        if let change = leader.change { self.advance(change, leader, now, &effects) }
        if !leader.countsItself, self.areVotersCommitted { self.becomeResigned(now, &effects) }
    }

    private mutating func advance(
        _ change: VoterChange, _ leader: LeaderState, _ now: Instant, _ effects: inout [RaftEffect]
    ) {
        let isLate = change.deadline <= now
        switch change.phase {
        case .probing(let voter):
            if isLate { return self.failProbe(of: voter.key.id, &effects) }
            guard !self.isWaiting(for: voter.key.id) else { return }
            self.send(.supportedVersions, to: voter.key.id, timeout: self.configuration.requestTimeout, now, &effects)
        case .catchingUp(let key):
            // After a disk was replaced, the process that answers the probe is the one that has fetched last.
            let latest = leader.observers.filter { $0.replica.id == key.id }.max {
                $0.lastFetch ?? leader.electedAt < $1.lastFetch ?? leader.electedAt
            }
            let caughtUp = latest?.replica == key ? latest?.lastCaughtUp : nil
            if let caughtUp, now - caughtUp <= self.configuration.fetchTimeout { return self.append(change, &effects) }
            guard isLate else { return }
            let message = "\(key) is not an observer that has caught up with the leader. Check its directory id."
            self.finishVoterChange(Refusal(.requestTimedOut, message), &effects)
        case .confirming(let since, let isRepeat):
            let silent = change.voters.others(than: self.localID).filter { key in
                !leader.voters.contains { $0.replica == key && $0.lastFetch.map { $0 >= since } == true }
            }
            if change.voters.voters.count - silent.count >= change.voters.majority {
                let isAlone = change.voters.others(than: self.localID).isEmpty
                if isRepeat || isAlone { return self.append(change, &effects) }
                var leader = leader
                leader.change?.phase = .confirming(since: now + Interval(nanoseconds: 1), isRepeat: true)
                self.role = .leader(leader)
                return self.answerParked(now, &effects) { _ in true }
            }
            guard isLate else { return }
            let message =
                "The removal would leave no live majority, because these voters do not fetch: "
                + "\(Self.list(silent.map(\.id))). Start them, or remove them first."
            self.finishVoterChange(Refusal(.invalidRequest, message), &effects)
        case .ready:
            self.append(change, &effects)
        case .appending:
            break
        case .committing:
            if self.areVotersCommitted { return self.finishVoterChange(nil, &effects) }
            guard isLate else { return }
            let message = "The change is not committed yet. It may still take effect."
            self.finishVoterChange(Refusal(.requestTimedOut, message), &effects)
        }
    }

    private mutating func append(_ change: VoterChange, _ effects: inout [RaftEffect]) {
        guard case .leader(var leader) = self.role else { return }
        precondition(leader.isEstablished && self.areVotersCommitted, "the voters may not change now")
        leader.change?.phase = .appending
        leader.change?.deadline = .distantFuture
        self.role = .leader(leader)
        effects.append(.appendVoters(change.voters, isUpgrade: !self.isDynamic))
    }

    /// The leader has appended a voter set, which counts from now on.
    mutating func adoptVoters(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .leader(var leader) = self.role else { return }
        let voters = self.voters
        leader.adopt(voters, local: self.configuration.local, now: now)
        self.outstanding.removeAll { !voters.contains($0.peer) }
        let commitDeadline = leader.change?.commitDeadline
        if let commitDeadline {
            leader.change?.phase = .committing
            leader.change?.deadline = commitDeadline
        }
        self.role = .leader(leader)
        if commitDeadline == nil { self.finishVoterChange(nil, &effects) }
        self.advanceHighWatermark(now, &effects)
    }

    mutating func receiveSupportedVersions(
        _ versions: KRaftVersionRange, from peer: NodeID, _ effects: inout [RaftEffect]
    ) {
        guard case .leader(var leader) = self.role, case .probing(var voter)? = leader.change?.phase,
            voter.key.id == peer
        else { return }
        guard versions.contains(self.kraftVersion) else {
            return self.finishVoterChange(self.unsupported(by: peer), &effects)
        }
        voter.kraftVersions = versions
        leader.change?.voters = self.voters.setting(voter)
        leader.change?.phase = self.voters.contains(voter.key) ? .ready : .catchingUp(voter.key)
        self.role = .leader(leader)
    }

    /// The errors of a probe that has reached a listener for clients, or another node.
    static let wrongEndpointErrors: [ErrorCode] = [.mismatchedEndpointType, .rebootstrapRequired]

    /// Ends the change, because the other voters could never ask `peer` for its vote at the endpoint that was probed.
    mutating func refuseEndpoint(of peer: NodeID, _ error: ErrorCode, _ effects: inout [RaftEffect]) {
        guard case .leader(let leader) = self.role, case .probing(let voter)? = leader.change?.phase,
            voter.key.id == peer, let endpoint = voter.endpoints.named(self.configuration.listenerName)
        else { return }
        let found =
            error == .mismatchedEndpointType
            ? "is a listener for clients or brokers" : "belongs to another node or cluster"
        let message =
            "\(endpoint.host):\(endpoint.port) \(found). Node \(peer) needs controller in its process.roles, and its "
            + "endpoint is that of its listener \(endpoint.listenerName)."
        self.finishVoterChange(Refusal(.invalidRequest, message), &effects)
    }

    /// Ends the change if it waits for a response of `peer`.
    mutating func failProbe(of peer: NodeID, _ effects: inout [RaftEffect]) {
        guard case .leader(let leader) = self.role, case .probing(let voter)? = leader.change?.phase,
            voter.key.id == peer
        else { return }
        self.outstanding.removeAll { $0.peer == peer }
        let message = "Node \(peer) does not answer at the given endpoint. It must be running as a controller."
        self.finishVoterChange(Refusal(.requestTimedOut, message), &effects)
    }

    /// The leadership ends.
    mutating func abandonVoterChange(_ effects: inout [RaftEffect]) {
        let message = "This node has stopped leading the quorum. The change may still take effect."
        self.finishVoterChange(Refusal(.notLeaderOrFollower, message), &effects)
    }

    private mutating func finishVoterChange(_ refusal: Refusal?, _ effects: inout [RaftEffect]) {
        guard case .leader(var leader) = self.role, let change = leader.change.take() else { return }
        self.role = .leader(leader)
        if let id = change.requestID { self.respond(id, refusal, &effects) }
    }
}
