package import ApusCore
import ClusterMetadata
package import Configuration
package import EventLoop
import Quotas
package import Replicas
import Replication
import Synchronization
package import Telemetry

/// Services that the request handlers of a broker share.
package final class BrokerServices: Sendable {
    package let configuration: BrokerConfiguration
    package let clusterID: String
    package let metadata: PublishedMetadata
    package let loops: ServingLoops
    /// The services of the replicas. The most used ones are also properties of this class.
    let replication: ReplicaServices
    package let replicas: ReplicaRegistry
    package let controller: ControllerChannel
    package let storageWork: StorageWork
    /// Handles the largest requests one after the other.
    let requestsInTurn: WorkInTurn
    let patterns: PatternSearch
    private let computing: BlockingPool
    package let log: Logger
    package let clock: NodeClock
    /// Traffic counters for the metrics.
    package let traffic = BrokerTraffic()
    let producerIDs: ProducerIDBlocks
    let forwarding: ForwardingQueue
    let topicCreation: AutoTopicCreation
    /// Enforces client quotas.
    let throttle: ClientThrottle

    package init(
        configuration: BrokerConfiguration, clusterID: String, metadata: PublishedMetadata, loops: ServingLoops,
        controller: ControllerChannel, forwarding: ControllerChannel, storageWork: StorageWork, computing: BlockingPool,
        log: Logger,
        clock: NodeClock, seed: UInt64
    ) {
        let replication = ReplicaServices(
            configuration: configuration, controller: controller, dataLoops: loops.loops.map(\.loop),
            delayedRequests: loops, storageWork: storageWork, log: log, clock: clock, seed: seed)
        self.replication = replication
        self.configuration = configuration
        self.clusterID = clusterID
        self.metadata = metadata
        self.loops = loops
        self.replicas = replication.replicas
        self.controller = controller
        self.storageWork = storageWork
        self.requestsInTurn = WorkInTurn(threads: storageWork)
        self.patterns = PatternSearch(threads: storageWork, clock: loops.largeRequests.loop.clock)
        self.computing = computing
        self.log = log
        self.clock = clock
        self.throttle = ClientThrottle(windows: .ofClients(configuration.settings))
        self.producerIDs = ProducerIDBlocks(controller: controller)
        self.forwarding = ForwardingQueue(channel: forwarding)
        self.topicCreation = AutoTopicCreation(queue: self.forwarding, configuration: configuration)
    }

    /// The epoch of this broker's registration; -1 before it is registered.
    package var brokerEpoch: BrokerEpoch {
        get { self.replication.brokerEpoch.value }
        set { self.replication.brokerEpoch.value = newValue }
    }

    /// Runs `work` on a thread that never waits for the disk. If there is too much work, the caller executes it.
    func compute(_ work: @escaping @Sendable () -> Void) {
        if !self.computing.submit(work) { work() }
    }

    /// The maximum number of partitions in a DescribeTopicPartitions response: `max.request.partition.size.limit`.
    var describedPartitionsMax: Int { self.configuration.settings.int("max.request.partition.size.limit") }
}
