package import Client
package import Core

// Changes of the voters by node id.
extension Admin {
    /// A controller that has just started needs a moment to fetch and to register its endpoints.
    private static let appearanceMax = Interval.seconds(3)

    /// Makes the running controller with this id a voter.
    ///
    /// - Parameters:
    ///   - identity: what the node's own files say; nil takes it from the quorum's leader.
    ///   - address: replaces the address of its first controller listener.
    /// - Throws: `invalidArgument` if the voters are static or the node is unknown, or the errors of requests.
    package func addVoter(
        _ id: NodeID, identity: DescribedQuorum.Replica? = nil, clusterID: String? = nil,
        address: (host: String, port: UInt16)?
    ) async throws(ClientError) {
        let (quorum, running) = try await self.runningReplica(id)
        guard var replica = identity ?? running else {
            throw ClientError(
                .invalidArgument, "node \(id) does not fetch from the leader of the quorum; start it first")
        }
        if replica.endpoints.isEmpty { replica.endpoints = running?.endpoints ?? [] }
        if let address, let name = quorum.voters.flatMap(\.endpoints).first?.name {
            replica.endpoints.removeAll { $0.name == name }
            replica.endpoints.insert(.init(name: name, host: address.host, port: address.port), at: 0)
        }
        guard !replica.endpoints.isEmpty else {
            throw ClientError(
                .invalidArgument,
                "the address of node \(id) is unknown; it must run as a controller, or specify --endpoint")
        }
        try await self.addVoter(replica, clusterID: clusterID)
    }

    /// Makes the voter with this id an observer.
    ///
    /// - Parameter directoryID: if it is given, the voter must have it.
    /// - Throws: `invalidArgument` if the voters are static or lack the node, or the errors of requests.
    package func removeVoter(_ id: NodeID, directoryID: String?) async throws(ClientError) {
        let voters = try await self.dynamicQuorum().voters
        guard let voter = voters.first(where: { $0.id == id }) else {
            let list = voters.map(\.id.description).joined(separator: ", ")
            throw ClientError(.invalidArgument, "node \(id) is not a voter; the voters are \(list)")
        }
        if let directoryID, directoryID != voter.directoryID.description {
            throw ClientError(
                .invalidArgument, "voter \(id) has the directory id \(voter.directoryID), not '\(directoryID)'")
        }
        try await self.removeVoter(voter)
    }

    /// The quorum, and the replica of node `id` that is running.
    private func runningReplica(_ id: NodeID) async throws(ClientError) -> (DescribedQuorum, DescribedQuorum.Replica?) {
        let deadline = self.cluster.now + Self.appearanceMax
        while true {
            let quorum = try await self.dynamicQuorum()
            let voter = quorum.voters.first { $0.id == id }
            // An observer with the id of a voter has a new disk, unless the voter has fetched since.
            let replica = quorum.observer(id).flatMap { observer in
                voter?.silence.map { $0 < observer.silence ?? .zero } == true ? nil : observer
            }
            let found = replica ?? voter
            if found?.endpoints.isEmpty == false || self.cluster.now >= deadline { return (quorum, found) }
            await self.pause()
        }
    }

    private func dynamicQuorum() async throws(ClientError) -> DescribedQuorum {
        let quorum = try await self.describeQuorum()
        guard quorum.isDynamic else {
            throw ClientError(.invalidArgument, "the voters are static; upgrade the feature kraft.version to 1 first")
        }
        return quorum
    }
}
