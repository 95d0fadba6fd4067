package import Configuration
package import EventLoop
import Logins
package import Networking
package import Serving
import Telemetry

/// Looks for the cluster of a node that has no data, so that it does not start a second one with the same id.
package enum RunningQuorum {
    /// Asks each bootstrap server once. Calls `completion` on `loop` within two seconds, with one that belongs to the
    /// cluster and knows an active controller.
    ///
    /// - Throws: if keys or credentials cannot be read.
    package static func find(
        _ configuration: BrokerConfiguration, clusterID: String, on network: Network, loop: EventLoop,
        completion: @escaping @Sendable (HostPort?) -> Void
    ) throws(StartError) {
        let access = try OutgoingConfiguration(toControllersOf: configuration, clock: loop.clock)
        let servers = configuration.quorum.bootstrapServers
        loop.execute {
            guard !servers.isEmpty else { return completion(nil) }
            var (answerCount, found) = (0, HostPort?.none)
            for server in servers {
                var endpoint = access
                (endpoint.host, endpoint.port) = (server.host, server.port)
                ControllerProbe(endpoint, clusterID: clusterID, listener: "").run(on: network, loop: loop) { finding in
                    if case .controller(active: _?) = finding { found = server }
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
