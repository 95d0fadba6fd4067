import CSystem
import Glibc

/// The addresses of a run's nodes. Each run has its own loopback network, so that concurrent runs do not interfere.
/// Each node has two addresses: its own and that of the proxy.
///
/// Node `i` listens on 127.NETWORK.i+1.1 and is reached at 127.NETWORK.i+1.2, both with the same three ports.
package struct LoopbackAddresses: Equatable, Sendable {
    /// The second number of all addresses.
    package var network: Int

    package static let clientPort: UInt16 = 9092
    package static let brokerPort: UInt16 = 9093
    package static let controllerPort = LinkAddress.controllerPort

    package init(network: Int) {
        precondition((1...254).contains(network))
        self.network = network
    }

    /// The address on which a node listens, and the source of its connections.
    package func host(of node: Int) -> String { "127.\(self.network).\(node + 1).1" }

    /// The address of the proxy for a node.
    package func proxiedHost(of node: Int) -> String { "127.\(self.network).\(node + 1).2" }

    /// The routes of the proxy.
    package func routes(_ nodes: [ClusterPlan.Node]) -> [LinkProxy.Route] {
        nodes.flatMap { node in
            var ports: [UInt16] = []
            if node.isBroker { ports += [Self.clientPort, Self.brokerPort] }
            if node.isController { ports.append(Self.controllerPort) }
            return ports.map { port in
                LinkProxy.Route(
                    node: node.id, address: LinkAddress(host: self.proxiedHost(of: node.id), port: port),
                    target: LinkAddress(host: self.host(of: node.id), port: port))
            }
        }
    }

    /// The bootstrap servers for clients.
    package func bootstrapServers(_ nodes: [ClusterPlan.Node]) -> String {
        nodes.filter(\.isBroker).map { "\(self.proxiedHost(of: $0.id)):\(Self.clientPort)" }.joined(separator: ",")
    }
}

/// Reserves a loopback network for a run.
final class LoopbackReservation {
    let addresses: LoopbackAddresses
    private let socket: Int32

    /// - Throws: `system` if no network is free.
    init() throws(ChaosError) {
        for network in (32...223).shuffled() {
            let lock = LinkAddress(host: "127.\(network).0.1", port: LoopbackAddresses.clientPort)
            let socket = lock.makeSocket()
            guard socket >= 0 else { continue }
            // The bound socket reserves the address.
            if lock.bind(socket) >= 0 {
                self.addresses = LoopbackAddresses(network: network)
                self.socket = socket
                return
            }
            _ = apus_close(socket)
        }
        throw ChaosError(.system, "no network of the loopback interface has port \(LoopbackAddresses.clientPort) free")
    }

    deinit {
        _ = apus_close(self.socket)
    }
}
