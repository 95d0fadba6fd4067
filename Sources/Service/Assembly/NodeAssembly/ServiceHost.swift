package import Broker
package import Configuration
import ControllerNode
package import Core
package import Metadata
package import Replicas
package import Serving
package import System
package import TableService

/// What a broker offers to the components that `ServiceAssembly` lists. Only their list sees it whole: a
/// component gets the parts that it uses.
package struct ServiceHost: Sendable {
    /// Creates the service components. They start after all others and stop before them, and their APIs are served.
    package typealias Assembly = (ServiceHost) throws(StartError) -> [any NodeComponent]

    package let configuration: BrokerConfiguration
    package let clusterID: String
    package let platform: NodePlatform
    package let metadata: PublishedMetadata
    package let logs: LogSink
    package let metrics: MetricRegistry
    package let access: AccessControl
    package let security: ListenerSecurity
    /// Nil if delegation tokens are disabled.
    package let tokens: DelegationTokens?
    package let peers: PeerAccess
    package let calls: NodeCalls
    package let reporter: BrokerReporter
    package let reports: ReportKeeper
    package let recoveries: RecoveryCaller
    package let replication: ReplicaServices
    package let meters: TrafficMeters
    package let throttle: ClientThrottle
    package let schemaGate: SchemaGate
    package let topicCreation: AutoTopicCreation
    package let coordinators: BrokerCoordinators
    package let store: LogStore
    /// Nil without an object store.
    package let tables: TableService?
    /// The id of this process in the registration of the broker.
    package let incarnationID: KafkaUUID
    /// Reads the brokers and their common configs from the metadata log on the disk, committed or not.
    package let readOutline: @Sendable (_ completion: @escaping @Sendable (MetadataImage) -> Void) -> Void

    init(_ node: SharedParts, _ broker: BrokerParts, quorum: QuorumRuntime) {
        self.configuration = node.configuration
        self.clusterID = node.clusterID
        self.platform = node.platform
        self.metadata = node.metadata
        self.logs = node.logs
        self.metrics = node.metrics
        self.access = node.access
        self.security = node.security
        self.tokens = node.tokens
        self.peers = broker.peers
        self.calls = broker.calls
        self.reporter = broker.reporter
        self.reports = broker.reports
        self.recoveries = broker.recoveries
        self.replication = broker.records.replication
        self.meters = broker.records.meters
        self.throttle = broker.throttle
        self.schemaGate = broker.schemaGate
        self.topicCreation = broker.topicCreation
        self.coordinators = broker.coordinators
        self.store = broker.store
        self.tables = broker.tables
        self.incarnationID = broker.incarnationID
        self.readOutline = { [weak quorum] in quorum?.readOutline(completion: $0) }
    }
}
