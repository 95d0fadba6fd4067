package import Client
package import Core

/// The brokers, the controller and the partitions of a cluster, as one broker reports them.
package struct ClusterOverview: Hashable, Sendable {
    /// From best to worst.
    package enum Condition: String, Sendable {
        case healthy
        /// A broker is down or a replica is out of sync, but all partitions have a leader.
        case degraded
        /// Some partitions have no leader.
        case impaired
        /// There is no active controller, no running broker, or no partition with a leader.
        case down
    }

    package enum Controller: Hashable, Sendable {
        case active(NodeID)
        /// The broker gets no answer from an active controller.
        case unreachable
        /// The user may not describe the quorum, or the cluster has none.
        case unknown
    }

    package struct Broker: Hashable, Sendable {
        package var endpoint: BrokerEndpoint
        package var isFenced: Bool
        package var leaders = 0
        package var replicas = 0
        /// Its replicas that are not in sync.
        package var outOfSync = 0
    }

    package let clusterID: String
    package let controller: Controller
    /// Sorted by id.
    package let brokers: [Broker]
    /// The topics that the user may describe, sorted by name.
    package let topics: [TopicMetadata]
    package private(set) var partitionCount = 0
    /// Partitions without a leader, sorted.
    package private(set) var offline: [TopicPartition] = []
    /// Partitions with a leader and with replicas that are not in sync, sorted.
    package private(set) var underReplicated: [TopicPartition] = []

    /// - Parameter moves: a replica that a move is adding does not count as out of sync.
    package init(
        _ cluster: DescribedCluster, topics: [TopicMetadata], controller: Controller, moves: [RunningMove] = []
    ) {
        let adding = Dictionary(moves.map { ($0.partition, $0.adding) }, uniquingKeysWith: { $1 })
        var brokers: [NodeID: Broker] = [:]
        for endpoint in cluster.brokers {
            brokers[endpoint.node] = Broker(endpoint: endpoint, isFenced: cluster.fenced.contains(endpoint.node))
        }
        for (name, state) in topics.flatMap(\.namedPartitions) {
            self.partitionCount += 1
            brokers[state.leader]?.leaders += 1
            let behind = state.replicas.filter { !state.isr.contains($0) && adding[name]?.contains($0) != true }
            for node in state.replicas { brokers[node]?.replicas += 1 }
            for node in behind { brokers[node]?.outOfSync += 1 }
            if state.leader < 0 {
                self.offline.append(name)
            } else if !behind.isEmpty {
                self.underReplicated.append(name)
            }
        }
        self.clusterID = cluster.clusterID
        self.controller = controller
        self.brokers = brokers.values.sorted { $0.endpoint.node < $1.endpoint.node }
        self.topics = topics
    }

    package var condition: Condition {
        if self.controller == .unreachable || self.brokers.allSatisfy(\.isFenced) { return .down }
        if !self.offline.isEmpty { return self.offline.count == self.partitionCount ? .down : .impaired }
        return self.underReplicated.isEmpty && !self.brokers.contains(where: \.isFenced) ? .healthy : .degraded
    }
}

extension Admin {
    /// An overview of the cluster and its running moves, without their progress.
    ///
    /// A broker keeps a request for the controller while there is none. The `requestTimeout` of the client limits that.
    package func overview() async throws(ClientError) -> (overview: ClusterOverview, moves: [RunningMove]) {
        let cluster = try await self.describeCluster(includesFenced: true)
        let topics = try await self.topics()
        let controller = await self.activeController()
        var moves: [RunningMove] = []
        if case .active = controller {
            do throws(ClientError) {
                moves = try await self.runningMoves()
            } catch {
                // The controller has just failed. The next overview shows that.
            }
        }
        return (ClusterOverview(cluster, topics: topics, controller: controller, moves: moves), moves)
    }

    /// Only the active controller answers DescribeQuorum. The controller id in other responses is that of any broker.
    private func activeController() async -> ClusterOverview.Controller {
        do throws(ClientError) {
            return .active(
                try await self.describeQuorum(repeatingWhile: [.notLeaderOrFollower, .notController]).leader)
        } catch {
            return [.unsupported, .refused(.clusterAuthorizationFailed)].contains(error.code) ? .unknown : .unreachable
        }
    }
}
