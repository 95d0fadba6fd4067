import ApusCore
import ClusterMetadata
import Configuration
import Replicas
import Replication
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

extension BrokerServices {
    /// The addresses of `nodes` on `listener` without duplicates, in ascending order of node id. Unreachable nodes are
    /// omitted.
    func endpoints(of nodes: [NodeID], listener: String) -> [NodeAddress] {
        let view = ListenerView(image: self.metadata.current.image, listener: listener)
        return Set(nodes).sorted().compactMap { id in
            view.endpoint(of: id).map { endpoint in
                NodeAddress(
                    id: id, host: endpoint.host, port: Int32(endpoint.port), rack: view.image.brokers[id]?.rack)
            }
        }
    }

    /// The maximum record bytes in a response to a consumer: `fetch.max.bytes`.
    var fetchBytesMax: Int { self.configuration.settings.int("fetch.max.bytes") }

    /// The in-sync replica in the consumer's rack from which it should fetch instead of this leader (KIP-392).
    func preferredReadReplica(of partition: Partition, rack: String, offset: Offset) -> NodeID? {
        guard self.configuration.replication.selectsReplicaByRack else { return nil }
        let image = self.metadata.current.image
        guard let state = image.partition(partition.id) else { return nil }
        let racks = state.replicas.map { ReplicaRack(id: $0, rack: image.brokers[$0]?.rack) }
        return partition.preferredReadReplica(clientRack: rack, fetchOffset: offset, racks: racks)
    }
}
