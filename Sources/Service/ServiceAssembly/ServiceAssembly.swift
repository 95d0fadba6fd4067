import AdministrationAPI
import Broker
import Configuration
import Elasticity
package import EventLoop
import Logins
import ManagementAPI
import ManagementServer
package import NodeAssembly
import RecordsAPI
import ServiceContext
package import Serving
import Telemetry
import ThroughputAPI

/// Creates the service components of a broker from its configuration.
package struct ServiceAssembly {
    private let host: ServiceHost
    private let makeLoop: (_ name: String) throws(SystemError) -> EventLoop
    /// In the order of their start. They stop in the reverse order.
    private var components: [any NodeComponent] = []
    private var sharedClients: ServiceClients?

    /// The components for a process, whose loops have threads.
    package static func components(for host: ServiceHost) throws(StartError) -> [any NodeComponent] {
        try self.components(for: host, makeLoop: EventLoop.init(name:))
    }

    /// The components on the loops that `makeLoop` creates.
    package static func components(
        for host: ServiceHost, makeLoop: @escaping (_ name: String) throws(SystemError) -> EventLoop
    ) throws(StartError) -> [any NodeComponent] {
        var assembly = ServiceAssembly(host: host, makeLoop: makeLoop)
        do {
            try assembly.assemble()
        } catch {
            for component in assembly.components.reversed() { component.abandon() }
            throw error
        }
        return assembly.components
    }

    /// The list of services.
    private mutating func assemble() throws(StartError) {
        let leases = self.add(
            LeaseDriver(
                configuration: self.host.configuration, gate: self.host.broker.throughput, calls: self.host.calls,
                metadata: self.host.metadata, platform: self.host.platform, log: self.host.logs.logger("broker"),
                metrics: self.host.metrics))
        guard self.host.configuration.management.isEnabled else { return }
        var routes = AdministrationRoutes.all(reports: self.host.reports, notes: nil)
        routes += SessionRoutes.all
        routes += RecordsRoutes(reports: self.host.reports).all
        routes += ThroughputRoutes(leases: leases).all
        try self.addManagementServer(routes)
    }

    private mutating func addManagementServer(_ routes: [Route]) throws(StartError) {
        let host = self.host
        let node = APINode(
            id: host.configuration.nodeID, clusterID: host.clusterID, authorizer: host.access.authorizer,
            metadata: host.metadata)
        let content = ManagementServer.Content(router: Router(node: node, routes: routes), clients: try self.clients())
        let loop = try self.addLoop("management")
        self.add(
            try ManagementServer(
                configuration: host.configuration, network: loop.network, kafka: host.platform.dataNetwork,
                security: host.security, credentials: ScramCredentials(metadata: host.metadata, tokens: host.tokens),
                access: host.access, content: content, log: host.logs.logger("management"), metrics: host.metrics))
    }

    @discardableResult
    private mutating func add<Component: NodeComponent>(_ component: Component) -> Component {
        self.components.append(component)
        return component
    }

    private mutating func addLoop(_ name: String) throws(StartError) -> ServiceLoop {
        do {
            return self.add(try ServiceLoop(try self.makeLoop(name), beside: self.host.platform.dataNetwork))
        } catch {
            throw StartError(.system, "cannot create the node's threads: \(error)")
        }
    }

    /// The Kafka clients of all services, with their loop. Created on first use.
    private mutating func clients() throws(StartError) -> ServiceClients {
        if let clients = self.sharedClients { return clients }
        let loop = try self.addLoop("service")
        let clients = self.add(ServiceClients(on: loop, configuration: self.host.configuration, peers: self.host.peers))
        self.sharedClients = clients
        return clients
    }
}
