package import ApusCore
import ClusterMetadata
package import Configuration
package import EventLoop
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
    /// Traffic counters for the metrics.
    package let traffic = BrokerTraffic()
    package let throughput = ThroughputGate()
    package let usage: UsageMeter
    let threads: RequestThreads
    package let topicCreation: AutoTopicCreation
    /// By the index of the serving loop.
    let admissions: [ProduceAdmissions]
    private let local: LocalReplicas

    package init(
        replication: ReplicaServices, clusterID: String, metadata: PublishedMetadata, loops: ServingLoops,
        threads: RequestThreads, topicCreation: AutoTopicCreation
    ) {
        self.replication = replication
        self.configuration = replication.configuration
        self.clusterID = clusterID
        self.metadata = metadata
        self.loops = loops
        self.replicas = replication.replicas
        self.storageWork = replication.storageWork
        self.clock = replication.clock
        self.usage = UsageMeter(loopCount: loops.all.count)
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
