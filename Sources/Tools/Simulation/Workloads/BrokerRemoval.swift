import Client
import Core
import System

/// An operator who unregisters brokers that were taken out of service.
final class BrokerRemoval: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let context: WorkloadContext
    private let client: SimulatedClient
    private var cluster: ClusterClient?

    private static let pause = Interval.milliseconds(50)

    init(_ context: WorkloadContext) {
        self.context = context
        self.client = context.makeClient("remover")
    }

    func unregister(_ broker: NodeID) {
        self.client.run { self.ask(broker) }
    }

    /// Retries until the broker is unregistered or has registered again.
    private func ask(_ broker: NodeID) {
        let cluster = self.cluster ?? self.client.makeCluster()
        self.cluster = cluster
        AdminClient(cluster: cluster).unregister(broker) { code in
            self.context.world.note(.client, host: self.client.host.number, "unregistering \(broker): \(code)")
            guard code != .noError, code != .brokerIDNotRegistered, !self.context.cluster.node(broker).isRunning else {
                return
            }
            _ = self.client.loop.schedule(after: Self.pause) { self.ask(broker) }
        }
    }
}
