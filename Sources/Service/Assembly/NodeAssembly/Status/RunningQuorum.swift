package import Configuration
package import Core
package import Networking
import Serving
package import System

/// What the other controllers know about the cluster of a node that has no metadata log. Such a node must neither start a
/// second cluster with the same id, nor vote in place of a disk that it has lost.
package struct RunningQuorum: Sendable {
    /// A controller of this cluster that has seen an election; nil if none has answered.
    package var witness: HostPort?
    /// Whether a static voter says that it leads, or a bootstrap server follows a leader other than this node.
    package var hasLeader = false
    /// The controllers that have ever registered; empty if none of them tells.
    package var registered: Set<NodeID> = []

    /// Asks each other voter, or else each bootstrap server, once. Calls `completion` on `loop` within two seconds.
    ///
    /// - Throws: if keys or credentials cannot be read.
    package static func find(
        _ configuration: BrokerConfiguration, clusterID: String, on network: Network, loop: EventLoop,
        completion: @escaping @Sendable (RunningQuorum) -> Void
    ) throws(StartError) {
        let access = try OutgoingConfiguration(toControllersOf: configuration, clock: loop.clock)
        let voters = configuration.quorum.voters
        let others = voters.filter { $0.id != configuration.nodeID }.map(\.endpoint)
        let servers = voters.isEmpty ? configuration.quorum.bootstrapServers : others
        loop.execute {
            guard !servers.isEmpty else { return completion(RunningQuorum()) }
            var answerCount = 0
            var found = RunningQuorum()
            for server in servers {
                var endpoint = access
                endpoint.host = server.host
                endpoint.port = server.port
                ControllerProbe(endpoint, clusterID: clusterID, listener: "").run(on: network, loop: loop) { finding in
                    if case .controller(let answer) = finding, answer.epoch > 0 {
                        found.witness = server
                        let isLeader = voters.contains { $0.id == answer.leader && $0.endpoint == server }
                        let namesLeader = answer.leader != .none && answer.leader != configuration.nodeID
                        if voters.isEmpty ? namesLeader : isLeader { found.hasLeader = true }
                        found.registered.formUnion(answer.registered)
                    }
                    answerCount += 1
                    if answerCount == servers.count { completion(found) }
                }
            }
        }
    }
}

extension OutgoingConfiguration {
    /// How a node connects to controllers, without an address. Reads keys and credentials, so it blocks on the disk.
    init(toControllersOf configuration: BrokerConfiguration, clock: NodeClock) throws(StartError) {
        let security = try ListenerSecurity(configuration: configuration, log: .disabled, audit: .disabled)
        let name = configuration.listeners.controllerNames[0]
        self.init(host: "", port: 0)
        self.tls = try security.client(name)
        self.login = try security.login(to: name, clock: clock)
    }
}
