import Administration
import Client
import Core
import Messages
import Synchronization
import Testing
import Wire

/// The brokers 0 to 3 in the zones a, b, c and c, with one partition of the topic `t`.
final class FakeCluster: Sendable {
    struct State {
        var ports: [Int32] = []
        var fenced: Set<NodeID> = []
        var replicas: [NodeID] = [0, 1, 2]
        var reassignment: ListPartitionReassignmentsResponse.OngoingPartitionReassignment?
        /// The bytes of the replicas.
        var sizes: [NodeID: Int64] = [0: 1000, 1: 900, 2: 1000]
        /// The name under which the brokers report their replicas.
        var reportedTopic = "t"
        /// By the name of the resource, which is empty for the defaults of all brokers.
        var configs = ["0": ["apus.balancer.bytes.per.second": "100"]]
        var errors: [APIKey: ErrorCode] = [:]
        /// The requests that change the cluster.
        var changes: [String] = []
    }

    let state: Mutex<State>

    private init(_ state: State) { self.state = Mutex(state) }

    static func run<Value>(
        _ change: (inout State) -> Void = { _ in }, _ body: (Admin, FakeCluster) async throws -> Value
    ) async throws -> Value {
        var state = State()
        change(&state)
        let cluster = FakeCluster(state)
        let brokers = try (0..<4).map { id in try FakeBroker { cluster.answer($0, as: NodeID(id)) } }
        defer { for broker in brokers { broker.stop() } }
        cluster.state.withLock { $0.ports = brokers.map { Int32($0.configuration.bootstrapServers[0].port) } }
        let runtime = try ClientRuntime()
        defer { runtime.stop() }
        let client = ClusterClient(brokers[0].configuration, runtime: runtime)
        defer { client.close() }
        return try await body(Admin(client), cluster)
    }

    private func answer(_ request: FakeBroker.Request, as broker: NodeID) -> FakeBroker.Answer {
        guard request.key != .apiVersions else { return .usual }
        do {
            return .message(try self.state.withLock { try $0.response(to: request, from: broker) })
        } catch {
            Issue.record(error)
            return .none
        }
    }
}

extension FakeCluster.State {
    private struct UnexpectedRequest: Error { let key: APIKey }

    fileprivate mutating func response(to request: FakeBroker.Request, from broker: NodeID) throws -> any KafkaResponse
    {
        var body = request.body
        let error = self.errors[request.key] ?? .noError
        switch request.key {
        case .metadata: return self.metadata
        case .describeCluster: return self.description
        case .describeLogDirs: return self.logDirectories(of: broker, error)
        case .describeConfigs: return self.describe(try DescribeConfigsRequest(from: &body, version: request.version))
        case .listPartitionReassignments:
            var response = ListPartitionReassignmentsResponse()
            response.errorCode = error
            response.topics = [.init()]
            response.topics[0].name = "t"
            response.topics[0].partitions = self.reassignment.map { [$0] } ?? []
            return response
        case .incrementalAlterConfigs:
            let resource = try IncrementalAlterConfigsRequest(from: &body, version: request.version).resources[0]
            self.changes += resource.configs.map {
                "\(["set", "delete", "append", "subtract"][Int($0.configOperation)]) \($0.name) \($0.value ?? "")"
            }
            var response = IncrementalAlterConfigsResponse()
            response.responses = [.init()]
            return response
        case .unregisterBroker:
            self.changes += [
                "unregister \(try UnregisterBrokerRequest(from: &body, version: request.version).brokerId)"
            ]
            var response = UnregisterBrokerResponse()
            response.errorCode = error
            return response
        case .describeQuorum:
            var response = DescribeQuorumResponse()
            response.errorCode = error
            response.topics = [.init()]
            response.topics[0].partitions = [.init()]
            response.topics[0].partitions[0].currentVoters = [.init()]
            return response
        default: throw UnexpectedRequest(key: request.key)
        }
    }

    private var description: DescribeClusterResponse {
        var response = DescribeClusterResponse()
        response.brokers = self.ports.enumerated().map { index, port in
            var broker = DescribeClusterResponse.DescribeClusterBroker()
            broker.brokerId = NodeID(Int32(index))
            broker.host = "127.0.0.1"
            broker.port = port
            broker.rack = ["a", "b", "c", "c"][index]
            broker.isFenced = self.fenced.contains(broker.brokerId)
            return broker
        }
        return response
    }

    private var metadata: MetadataResponse {
        var response = MetadataResponse()
        response.brokers = self.description.brokers.filter { !$0.isFenced }.map { described in
            var broker = MetadataResponse.MetadataResponseBroker()
            broker.nodeId = described.brokerId
            broker.host = described.host
            broker.port = described.port
            return broker
        }
        var partition = MetadataResponse.MetadataResponsePartition()
        partition.leaderId = 0
        partition.replicaNodes = self.replicas
        partition.isrNodes = self.replicas
        response.topics = [.init()]
        response.topics[0].name = "t"
        response.topics[0].partitions = [partition]
        return response
    }

    private func logDirectories(of broker: NodeID, _ error: ErrorCode) -> DescribeLogDirsResponse {
        var response = DescribeLogDirsResponse()
        response.errorCode = error
        response.results = [.init()]
        guard let size = self.sizes[broker] else { return response }
        response.results[0].topics = [.init()]
        response.results[0].topics[0].name = self.reportedTopic
        response.results[0].topics[0].partitions = [.init()]
        response.results[0].topics[0].partitions[0].partitionSize = size
        return response
    }

    private func describe(_ request: DescribeConfigsRequest) -> DescribeConfigsResponse {
        var response = DescribeConfigsResponse()
        response.results = request.resources.map { resource in
            var result = DescribeConfigsResponse.DescribeConfigsResult()
            result.resourceName = resource.resourceName
            for (name, value) in self.configs[resource.resourceName] ?? [:]
            where resource.configurationKeys?.contains(name) ?? true {
                var config = DescribeConfigsResponse.DescribeConfigsResourceResult()
                config.name = name
                config.value = value
                result.configs.append(config)
            }
            return result
        }
        return response
    }
}
