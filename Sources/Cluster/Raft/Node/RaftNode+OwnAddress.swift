package import Core

/// The leader checks an address of its own before it records it.
///
/// Followers fetch from the address that the leader announces, and only a leader can correct the voter set. A wrong
/// address would therefore stop the quorum. The leader announces a new address at once, because the listed one may be
/// gone, and returns to the listed one for as long as the new one does not answer.
extension RaftNode {
    /// The peer id of requests to this replica's own advertised address.
    package static let ownAddressID = NodeID.none

    /// Whether the address for other controllers differs from that in the voter set.
    var hasMoved: Bool {
        let name = self.configuration.listenerName
        return self.isListedWrongly
            && self.advertisedEndpoints.named(name) != self.voters[self.localID]?.endpoints.named(name)
    }

    /// Whether the leader may put its advertised endpoints into the voter set.
    func mayRecordOwnEndpoints(_ leader: LeaderState) -> Bool {
        self.isListedWrongly && (!self.hasMoved || leader.ownAddress == .answers)
    }

    /// Whether this replica leads and its new address did not answer.
    var isOwnAddressSilent: Bool {
        guard case .leader(let leader) = self.role, case .silent = leader.ownAddress else { return false }
        return true
    }

    func ownAddressCheckDue(_ leader: LeaderState) -> Instant {
        guard !self.isWaiting(for: Self.ownAddressID), self.hasMoved else { return .distantFuture }
        switch leader.ownAddress {
        case .unchecked: return leader.electedAt
        case .silent(let nextCheck): return nextCheck
        case .answers: return .distantFuture
        }
    }

    mutating func checkOwnAddress(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .leader(let leader) = self.role, self.ownAddressCheckDue(leader) <= now else { return }
        self.send(.supportedVersions, to: Self.ownAddressID, timeout: self.configuration.fetchMaxWait, now, &effects)
    }

    mutating func noteOwnAddress(answers: Bool, _ now: Instant, _ effects: inout [RaftEffect]) {
        guard case .leader(var leader) = self.role else { return }
        if !answers, leader.ownAddress == .unchecked, let endpoint = self.endpoint(of: Self.ownAddressID) {
            effects.append(.report(.silentOwnAddress(endpoint)))
            for index in leader.voters.indices { leader.voters[index].nextNotice = now }
        }
        leader.ownAddress = answers ? .answers : .silent(nextCheck: now + self.configuration.fetchTimeout)
        self.role = .leader(leader)
    }
}
