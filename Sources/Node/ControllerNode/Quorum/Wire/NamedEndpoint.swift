import Messages
import Raft

/// A listener with its address. Each message has its own type for it.
protocol NamedEndpoint {
    init()
    var name: String { get set }
    var host: String { get set }
    var port: UInt16 { get set }
}

extension NamedEndpoint {
    init(_ endpoint: QuorumEndpoint) {
        self.init()
        self.name = endpoint.listenerName
        self.host = endpoint.host
        self.port = endpoint.port
    }

    /// Listener names are in upper case, as in the configuration.
    var endpoint: QuorumEndpoint {
        QuorumEndpoint(listenerName: self.name.uppercased(), host: self.host, port: self.port)
    }
}

extension AddRaftVoterRequest.Listener: NamedEndpoint {}
extension UpdateRaftVoterRequest.Listener: NamedEndpoint {}
extension BeginQuorumEpochRequest.LeaderEndpoint: NamedEndpoint {}
extension EndQuorumEpochRequest.LeaderEndpoint: NamedEndpoint {}
extension DescribeQuorumResponse.Listener: NamedEndpoint {}
extension VotersRecord.Endpoint: NamedEndpoint {}
