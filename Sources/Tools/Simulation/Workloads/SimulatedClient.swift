package import Client
import Core
package import System

/// A client process on its own machine: production client code on a virtual event loop.
package final class SimulatedClient {
    package let context: WorkloadContext
    package let machine: SimulatedMachine
    package private(set) var host: SimulatedHost
    package private(set) var loop: EventLoop
    package private(set) var runtime: ClientRuntime
    /// The user of its channels, which then lead to the listener with logins. Nil for an anonymous client.
    var user: String?

    init(context: WorkloadContext, machine: SimulatedMachine) {
        self.context = context
        self.machine = machine
        let host = context.world.makeHost(on: machine.name)
        let loop = host.makeLoop("client")
        self.host = host
        self.loop = loop
        self.runtime = ClientRuntime(loop: loop, network: host.sockets)
    }

    /// Creates a connection to a cluster, by default that of the simulation.
    package func makeCluster(of cluster: SimulatedCluster? = nil) -> ClusterClient {
        let servers = (cluster ?? self.context.cluster).bootstrap
        var configuration = ClientConfiguration(
            bootstrapServers: servers.map { BootstrapServer(host: $0.host, port: $0.port) })
        configuration.clientID = self.machine.name
        configuration.requestTimeout = .seconds(5)
        configuration.metadataMaxAge = .seconds(20)
        return ClusterClient(configuration, runtime: self.runtime)
    }

    /// Runs `work` on the client's loop.
    package func run(_ work: @escaping @Sendable () -> Void) {
        self.loop.execute(work)
    }

    /// Kills the process and starts another one on the same machine. Must not be called within an iteration of its
    /// loop.
    package func restart() {
        self.end()
        self.host = self.context.world.makeHost(on: self.machine.name)
        self.loop = self.host.makeLoop("client")
        self.runtime = ClientRuntime(loop: self.loop, network: self.host.sockets)
    }

    /// Kills the process. Must not be called within an iteration of its loop.
    package func end() {
        guard self.host.isAlive else { return }
        self.loop.stop()
        self.runtime.stop()
        self.host.end()
    }
}
