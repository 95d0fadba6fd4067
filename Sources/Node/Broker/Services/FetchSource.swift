import Configuration
import Core
import Metadata
package import Replicas
import Replication
package import Serving

/// The read path that Fetch and ShareFetch share: where they find records, wait for more, and count what they send.
package final class FetchSource: NodeComponent {
    let replication: ReplicaServices
    let metadata: PublishedMetadata
    let replicas: LocalReplicas
    let loops: ServingLoops
    let disks: DiskReaders
    /// Nil without an object store.
    let coldReads: ColdReads?
    let steering: ClientSteering
    let meters: TrafficMeters
    /// The maximum record bytes in a response to a consumer: `fetch.max.bytes`.
    let fetchBytesMax: Int

    package init(
        replication: ReplicaServices, metadata: PublishedMetadata, loops: ServingLoops, coldReads: ColdReads?,
        steering: ClientSteering, meters: TrafficMeters
    ) {
        self.replication = replication
        self.metadata = metadata
        self.replicas = LocalReplicas(replicas: replication.replicas, metadata: metadata)
        self.loops = loops
        self.disks = DiskReaders(replication.storageWork, memory: replication.configuration.memory)
        self.coldReads = coldReads
        self.steering = steering
        self.meters = meters
        self.fetchBytesMax = replication.configuration.settings.int("fetch.max.bytes")
    }

    package func abandon() {
        self.coldReads?.abandon()
        self.disks.abandon()
    }

    /// Reads for a consumer from the local log, or from the object store if there is one.
    func fetch(_ fetch: ConsumerFetch, from replica: Partition, budget: FetchBudget, pass: inout ColdPass)
        -> FetchReply
    {
        self.coldReads?.fetch(fetch, from: replica, budget: budget, pass: &pass) ?? replica.fetch(fetch, budget: budget)
    }

    /// The in-sync replica in the consumer's rack from which it should fetch instead of this leader (KIP-392).
    func preferredReadReplica(of partition: Partition, rack: String, offset: Offset) -> NodeID? {
        guard self.replication.configuration.replication.selectsReplicaByRack else { return nil }
        let image = self.metadata.current.image
        guard let state = image.partition(partition.id) else { return nil }
        let racks = state.replicas.map { ReplicaRack(id: $0, rack: image.brokers[$0]?.rack) }
        return partition.preferredReadReplica(clientRack: rack, fetchOffset: offset, racks: racks)
    }
}
