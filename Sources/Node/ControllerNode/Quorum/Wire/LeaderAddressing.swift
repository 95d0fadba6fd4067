import Core
import Messages
import Raft

/// A response that can contain the endpoint of the leader.
protocol LeaderAddressing {
    associatedtype NodeEndpoint: LeaderAddress
    var nodeEndpoints: [NodeEndpoint] { get set }
}

extension LeaderAddressing {
    mutating func setLeader(_ id: NodeID, at endpoint: QuorumEndpoint) {
        var node = NodeEndpoint()
        node.nodeId = id
        node.host = endpoint.host
        node.port = NodeEndpoint.Port(endpoint.port)
        self.nodeEndpoints = [node]
    }
}

/// An endpoint in a response. The integer types of the port differ between messages.
protocol LeaderAddress {
    associatedtype Port: FixedWidthInteger
    init()
    var nodeId: NodeID { get set }
    var host: String { get set }
    var port: Port { get set }
}

extension VoteResponse: LeaderAddressing {}
extension VoteResponse.NodeEndpoint: LeaderAddress {}
extension BeginQuorumEpochResponse: LeaderAddressing {}
extension BeginQuorumEpochResponse.NodeEndpoint: LeaderAddress {}
extension EndQuorumEpochResponse: LeaderAddressing {}
extension EndQuorumEpochResponse.NodeEndpoint: LeaderAddress {}
extension FetchResponse: LeaderAddressing {}
extension FetchResponse.NodeEndpoint: LeaderAddress {}
extension FetchSnapshotResponse: LeaderAddressing {}
extension FetchSnapshotResponse.NodeEndpoint: LeaderAddress {}
