package import Core

/// The voters of the quorum in ascending order of node id. A replica that knows no voters has an empty set.
package struct VoterSet: Hashable, Sendable {
    package let members: [Voter]
    /// The keys of the members.
    package let voters: [ReplicaKey]

    /// Node ids must be unique.
    package init(members: [Voter]) {
        self.members = members.sorted { $0.key < $1.key }
        self.voters = self.members.map(\.key)
        for (voter, next) in zip(self.voters, self.voters.dropFirst()) {
            precondition(voter.id != next.id, "the voter set contains a node twice")
        }
    }

    /// Creates a static voter set without directory ids and endpoints.
    package init(staticVoters ids: [NodeID]) {
        self.init(members: ids.map { Voter(key: ReplicaKey(id: $0)) })
    }

    /// The number of voters that form a majority.
    package var majority: Int { self.voters.count / 2 + 1 }

    /// The voter with this node id, whatever its directory.
    package subscript(id: NodeID) -> Voter? { self.members.first { $0.key.id == id } }

    /// The set with `voter` added, or in place of the voter with its node id.
    package func setting(_ voter: Voter) -> VoterSet {
        VoterSet(members: self.removing(voter.key.id).members + [voter])
    }

    package func removing(_ id: NodeID) -> VoterSet {
        VoterSet(members: self.members.filter { $0.key.id != id })
    }

    package func contains(_ id: NodeID) -> Bool {
        self.voters.contains { $0.id == id }
    }

    /// Whether `replica` is a voter. The directory id must match if the voter has one.
    package func contains(_ replica: ReplicaKey) -> Bool {
        self.voters.contains { $0.matches(replica) }
    }

    /// The voters without `id`, in ascending order.
    package func others(than id: NodeID) -> [ReplicaKey] {
        self.voters.filter { $0.id != id }
    }
}
