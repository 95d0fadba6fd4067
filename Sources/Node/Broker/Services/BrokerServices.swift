package import ApusCore
import ClusterMetadata
package import ColdReads
package import Configuration
package import EventLoop
package import ObjectStore
package import RemoteTier
package import Replicas
import Replication
package import Serving

/// Services that the handlers of data and metadata share.
package final class BrokerServices: Sendable {
    package let configuration: BrokerConfiguration
    package let clusterID: String
    package let metadata: PublishedMetadata
    package let loops: ServingLoops
    /// The services of the replicas. The most used ones are also properties of this class.
    package let replication: ReplicaServices
    package let replicas: ReplicaRegistry
    package let storageWork: StorageWork
    package let clock: NodeClock
    /// The work with the object store; nil without `apus.cloud.store`.
    package let tier: RemoteTier?
    /// Reads from that store for consumers.
    package let coldReads: ColdReads?
    /// Traffic counters for the metrics.
    package let traffic = BrokerTraffic()
    package let throughput = ThroughputGate()
    package let usage: UsageMeter
    package let steering: ClientSteering
    package let schemas: SchemaGate
    let threads: RequestThreads
    let doubtfulRetryLines = LineLimit()
    package let topicCreation: AutoTopicCreation
    /// By the index of the serving loop.
    let admissions: [ProduceAdmissions]
    private let local: LocalReplicas

    package init(
        replication: ReplicaServices, objectStore: ObjectStore?, clusterID: String, metadata: PublishedMetadata,
        loops: ServingLoops, threads: RequestThreads, topicCreation: AutoTopicCreation
    ) {
        self.replication = replication
        self.configuration = replication.configuration
        self.clusterID = clusterID
        self.schemas = SchemaGate(threads: threads)
        self.metadata = metadata
        self.loops = loops
        self.replicas = replication.replicas
        self.storageWork = replication.storageWork
        self.clock = replication.clock
        let tier = objectStore.map { store in
            RemoteTier(
                store: store, loop: loops.loops[loops.loops.count - 1].loop, clusterID: clusterID, services: replication
            )
        }
        self.tier = tier
        if let tier, let cloud = replication.configuration.cloud {
            self.coldReads = ColdReads(cloud, store: tier.store, loop: tier.loop, services: replication, tier: tier)
        } else {
            self.coldReads = nil
        }
        self.usage = UsageMeter(loopCount: loops.all.count)
        self.steering = ClientSteering(metadata: metadata)
        self.threads = threads
        self.topicCreation = topicCreation
        self.admissions = loops.all.map { ProduceAdmissions(loop: $0.loop) }
        self.local = LocalReplicas(replicas: replication.replicas, metadata: metadata)
    }

    func replica(_ name: TopicPartition) -> ReplicaLookup { self.local.replica(name) }

    func replica(_ id: TopicIDPartition) -> ReplicaLookup { self.local.replica(id) }

    /// The epoch of this broker's registration; -1 before it is registered.
    package var brokerEpoch: BrokerEpoch {
        get { self.replication.brokerEpoch.value }
        set { self.replication.brokerEpoch.value = newValue }
    }

    /// The maximum number of partitions in a DescribeTopicPartitions response: `max.request.partition.size.limit`.
    var describedPartitionsMax: Int { self.configuration.settings.int("max.request.partition.size.limit") }
}
