import Core

/// The state of the vote requests of an election.
package struct VoteTally: Hashable, Sendable {
    private let majority: Int
    private(set) var ballots: [Ballot]

    struct Ballot: Hashable, Sendable {
        var voter: ReplicaKey
        var vote: Vote
    }

    enum Vote: Hashable, Sendable {
        /// No response yet. The next request is sent at `due`. `hasFailed` is true if an earlier request failed.
        case open(due: Instant, hasFailed: Bool)
        case granted
        case rejected
    }

    /// Creates a tally in which only `local` has voted, for itself. Its vote does not count if it is not a voter.
    ///
    /// - Parameter silent: a voter from which no answer is expected.
    init(voters: VoterSet, local: NodeID, silent: NodeID? = nil, now: Instant) {
        self.majority = voters.majority
        self.ballots = voters.voters.map { voter in
            Ballot(voter: voter, vote: voter.id == local ? .granted : .open(due: now, hasFailed: voter.id == silent))
        }
    }

    mutating func record(_ vote: Vote, of voter: NodeID) {
        guard let index = self.ballots.firstIndex(where: { $0.voter.id == voter }) else { return }
        guard case .open = self.ballots[index].vote else { return }
        self.ballots[index].vote = vote
    }

    /// The voters that granted their vote, in ascending order of node id.
    var grantingVoters: [ReplicaKey] { self.ballots.filter { $0.vote == .granted }.map(\.voter) }

    var isWon: Bool { self.count { $0 == .granted } >= self.majority }

    /// Whether a majority is no longer possible, or a voter rejected and all remaining voters are unreachable. If no
    /// voter rejected, unreachable voters are asked again because they may be starting.
    var isLost: Bool {
        let rejected = self.count { $0 == .rejected }
        let hopeful = self.count { vote in
            if case .open(_, hasFailed: false) = vote { true } else { false }
        }
        return self.ballots.count - rejected < self.majority || (rejected > 0 && hopeful == 0 && !self.isWon)
    }

    private func count(_ isCounted: (Vote) -> Bool) -> Int {
        self.ballots.count { isCounted($0.vote) }
    }
}
