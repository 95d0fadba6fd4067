import API
import AdministrationAPI
import Broker
import Core
import Operations
import Replicas
import Serving
import System

extension InspectorService: TopicNoteStore {
    /// Inspection on a real or a simulated broker.
    convenience init(on host: ServiceHost, clients: ServiceClients, environment: InspectorParts.Environment) {
        let parts = InspectorParts(
            configuration: host.configuration, clusterID: host.clusterID, loop: clients.loop, metadata: host.metadata,
            calls: host.calls, authorizer: host.access.authorizer, log: host.logs.logger("inspection"),
            metrics: host.metrics,
            process: InspectorParts.Process(
                incarnationID: host.incarnationID,
                isRegistered: { [epoch = host.replication.brokerEpoch] in epoch.value != .unknown },
                readOutline: host.readOutline),
            environment: environment)
        self.init(
            parts, clients: clients, coordinator: host.coordinators.management, topicCreation: host.topicCreation
        )
    }
}
