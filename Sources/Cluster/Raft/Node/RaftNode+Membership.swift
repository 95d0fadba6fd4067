package import Core

/// Who the voters are, and where the other replicas listen.
extension RaftNode {
    /// The leader of an epoch with the endpoints that a message contained. The leader may be missing in the local voter
    /// set or have other endpoints there, because that set may be behind.
    struct AnnouncedLeader: Hashable, Sendable {
        var id: NodeID
        var epoch: LeaderEpoch
        var endpoints: [QuorumEndpoint]
    }

    // MARK: The voters

    /// The latest voter set of the log, committed or not, and otherwise the configured one. Empty if neither exists.
    package var voters: VoterSet { self.recordedVoters ?? self.configuration.voters }

    /// The level of the feature `kraft.version`.
    package var kraftVersion: Int16 { self.isDynamic ? 1 : 0 }

    /// Whether the voters come from the log.
    package var isDynamic: Bool { self.recordedVoters != nil }

    package var isVoter: Bool { !self.configuration.isBrokerOnly && self.voters.contains(self.configuration.local) }

    /// The key in this replica's fetches. A voter that has lost the controller role cannot vote, so it leaves out its
    /// directory id, and the leader does not take it for a live voter.
    var fetchingKey: ReplicaKey {
        let local = self.configuration.local
        return self.configuration.isBrokerOnly && self.voters.contains(local) ? ReplicaKey(id: local.id) : local
    }

    private var recordedVoters: VoterSet? {
        if let latest = self.voterHistory.entries.last { return latest.voters }
        return self.log.endOffset == 0 ? self.voterHistory.initial : nil
    }

    /// Whether the latest voter set is known to be committed.
    var areVotersCommitted: Bool {
        self.voterHistory.entries.last?.offset ?? .unknown < self.highWatermark ?? 0
    }

    /// Whether this replica starts elections: it is a voter, or its removal may be uncommitted.
    ///
    /// If only the removed replica has the record of its removal, the others may need its vote and cannot get it, because
    /// their logs are shorter. It then leads without counting itself until the record is committed (Ongaro's
    /// dissertation, section 4.2.2).
    var mayStand: Bool {
        if self.isVoter { return true }
        guard !self.configuration.isBrokerOnly, !self.areVotersCommitted, !self.voters.contains(self.localID) else {
            return false
        }
        return self.voterHistory.entries.dropLast().last?.voters.contains(self.configuration.local) == true
    }

    /// Whether the leader may count the fetches of this replica. A controller can become a voter before it knows.
    var mustFlushBeforeFetching: Bool {
        !self.configuration.endpoints.isEmpty || self.voters.contains(self.configuration.local)
    }

    /// Whether a request about an election or a leader can come from this quorum.
    ///
    /// Static voters know each other. Otherwise the local set may be behind, and lack the sender or this replica.
    ///
    /// - Parameter named: a voter from the sender's set. It has a directory id if that set is from the log.
    func accepts(from sender: NodeID, naming named: ReplicaKey?) -> Bool {
        if self.isDynamic || named?.directoryID ?? .zero != .zero { return sender >= 0 }
        return self.isVoter && self.voters.contains(sender)
    }

    // MARK: Endpoints

    /// Where this replica connects to a voter, the leader, or a bootstrap server; nil if it is unknown.
    package func endpoint(of id: NodeID) -> QuorumEndpoint? {
        if id == Self.ownAddressID { return self.advertisedEndpoints.named(self.configuration.listenerName) }
        guard id < .none else { return self.endpoint(of: id, listenerName: self.configuration.listenerName) }
        let servers = self.bootstrapServers
        let index = Self.firstBootstrapID - Int(id.rawValue)
        return servers.indices.contains(index) ? servers[index] : nil
    }

    /// The endpoint of a voter or the leader for one listener; nil if it is unknown.
    package func endpoint(of id: NodeID, listenerName: String) -> QuorumEndpoint? {
        if id == self.localID { return self.ownEndpoints.named(listenerName) }
        if case .leader(let leader) = self.role, case .probing(let voter)? = leader.change?.phase, voter.key.id == id {
            return voter.endpoints.named(listenerName)
        }
        let listed = self.voters[id]?.endpoints.named(listenerName)
        guard self.isDynamic || listed == nil, let announced, announced.id == id, announced.epoch == self.epoch else {
            return listed
        }
        return announced.endpoints.named(listenerName) ?? listed
    }

    /// Where other nodes can reach this one. A listener without a host keeps the address that the voters have for it.
    package var advertisedEndpoints: [QuorumEndpoint] {
        self.configuration.endpoints.map { endpoint in
            guard endpoint.host.isEmpty else { return endpoint }
            let sets = [self.configuration.voters] + self.voterHistory.entries.map(\.voters) + [self.voters]
            let listed = sets.compactMap { $0[self.localID] }.last?.endpoints ?? []
            var named = endpoint
            named.host = listed.first?.host ?? self.configuration.hostName
            return listed.named(endpoint.listenerName) ?? named
        }
    }

    /// The endpoints that this replica announces as leader.
    var ownEndpoints: [QuorumEndpoint] {
        if self.isDynamic, !self.configuration.endpoints.isEmpty, !self.isOwnAddressSilent {
            return self.advertisedEndpoints
        }
        return self.voters[self.localID]?.endpoints ?? []
    }

    /// A message has named the leader of `epoch` with its endpoints.
    mutating func noteAnnounced(_ id: NodeID, epoch: LeaderEpoch, endpoints: [QuorumEndpoint]) {
        guard !endpoints.isEmpty, epoch > self.epoch || (epoch == self.epoch && self.election.leaderID ?? id == id)
        else { return }
        self.announced = AnnouncedLeader(id: id, epoch: epoch, endpoints: endpoints)
    }

    /// Whether this replica could fetch from `id` as the leader of `epoch`.
    func canReach(leader id: NodeID, epoch: LeaderEpoch) -> Bool {
        self.voters.contains(id) || (self.announced?.id == id && self.announced?.epoch == epoch)
    }

    // MARK: The search for the leader

    /// The node ids of bootstrap servers are unknown. As in Kafka, they are numbered downwards from this one.
    private static let firstBootstrapID = -2

    /// Configured voters that the log has overridden still help to find the leader.
    private var bootstrapServers: [QuorumEndpoint] {
        self.configuration.bootstrapServers + self.configuration.voters.members.flatMap(\.endpoints)
    }

    /// The nodes that an unattached replica asks for the leader in turn. A replica that starts elections learns it from
    /// the voters' responses, so it asks only the bootstrap servers that are not among them.
    var discoveryTargets: [NodeID] {
        var known = Set(self.voters.members.flatMap(\.endpoints) + self.advertisedEndpoints)
        var targets = self.mayStand ? [] : self.voters.others(than: self.localID).map(\.id)
        for (index, server) in self.bootstrapServers.enumerated() where known.insert(server).inserted {
            targets.append(NodeID(Int32(Self.firstBootstrapID - index)))
        }
        return targets
    }

    // MARK: Requests about this replica

    /// This replica as it should be in the voter set.
    var localVoter: Voter { Voter(key: self.configuration.local, endpoints: self.advertisedEndpoints) }

    /// Whether the voter set contains this replica with other endpoints or versions.
    var isListedWrongly: Bool {
        self.isDynamic && self.isVoter && !self.configuration.endpoints.isEmpty
            && self.voters[self.localID]?.isSame(as: self.localVoter) == false
    }

    /// What a follower asks its leader between two fetches: to update it, or to let it join the voters.
    func voterRequest(of state: FollowerState, _ now: Instant) -> VoterRequest? {
        // The local voter set is current only if the log has what the leader has committed in its own epoch.
        guard state.nextVoterRequest <= now, state.isHearingLeader, !self.configuration.endpoints.isEmpty,
            let highWatermark, highWatermark >= state.leaderHighWatermark,
            self.log.epoch(before: highWatermark) == self.epoch, !self.isShuttingDown
        else { return nil }
        if self.isVoter {
            // Static voters report to every leader, which needs their directory ids for an upgrade.
            let isNeeded = self.isDynamic ? self.isListedWrongly : !state.hasUpdatedLeader
            return isNeeded ? .update(self.localVoter, epoch: self.epoch) : nil
        }
        guard self.configuration.joinsVoters, self.isDynamic, state.wasCaughtUp else { return nil }
        // A voter with this node id and another directory has lost its disk.
        if let predecessor = self.voters[self.localID] { return .remove(predecessor.key) }
        // The commit may need the fetches of this replica, which wait for the response.
        return .add(
            self.configuration.local, endpoints: self.advertisedEndpoints,
            timeout: self.configuration.requestTimeout, waitsForCommit: false)
    }

    mutating func receiveVoterResponse(_ header: RaftResponse.Header, _ now: Instant) {
        guard case .follower(var state) = self.role, state.fetching == .waitingForResponse else { return }
        if header.error == .noError || header.error == .unsupportedVersion { state.hasUpdatedLeader = true }
        state.fetching = self.nextFetch(due: now)
        self.role = .follower(state)
    }
}
