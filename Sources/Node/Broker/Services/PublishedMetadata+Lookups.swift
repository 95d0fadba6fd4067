import Core
import Metadata
import Serving

/// The address of a broker on a listener.
struct NodeAddress {
    let id: NodeID
    let host: String
    let port: Int32
    let rack: String?
}

/// The address of a leader in one of the generated responses.
protocol NodeEndpointMessage {
    init()
    var nodeId: NodeID { get set }
    var host: String { get set }
    var port: Int32 { get set }
    var rack: String? { get set }
}

extension NodeEndpointMessage {
    init(_ node: NodeAddress) {
        self.init()
        (self.nodeId, self.host, self.port, self.rack) = (node.id, node.host, node.port, node.rack)
    }
}

extension PublishedMetadata {
    /// The addresses of `nodes` on `listener` without duplicates, in ascending order of node id. Unreachable nodes are
    /// omitted.
    func endpoints(of nodes: [NodeID], listener: String) -> [NodeAddress] {
        let view = ListenerView(image: self.current.image, listener: listener)
        return Set(nodes).sorted().compactMap { id in
            view.endpoint(of: id).map { endpoint in
                NodeAddress(
                    id: id, host: endpoint.host, port: Int32(endpoint.port), rack: view.image.brokers[id]?.rack)
            }
        }
    }

    /// The authorization error for a topic, which newer versions identify by topic id. An id without a known name is
    /// denied, because the replicas of a new topic exist slightly before the published metadata contains its name.
    func denial(
        of id: TopicID, named name: String, _ request: Request, usesIDs versions: PartialRangeFrom<Int16>
    ) -> ErrorCode? {
        guard request.caller.identity.access.isEnabled else { return nil }
        guard versions.contains(request.apiVersion) else { return request.denial(.topic, name) }
        guard let topic = self.current.image.topic(id: id) else { return .unknownTopicID }
        return request.denial(.topic, topic.name)
    }
}
