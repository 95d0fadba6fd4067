import ApusCore
import ClusterMetadata
import KafkaClient
import Replicas
import StoredObjects

/// An operator who elects a replica that has the records which both a tiered leader and the store lack.
///
/// Copying the newer objects back does not help once another leader has continued the older store's manifest.
final class StoreRepair: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let context: WorkloadContext
    /// Lazy, because creating a client early would change every seed's run.
    private lazy var client = self.context.makeClient("store-repair")
    private lazy var admin = AdminClient(cluster: self.client.makeCluster())

    init(_ context: WorkloadContext) { self.context = context }

    /// Makes one attempt. Does nothing unless the leader's log begins after the end of the store.
    func electCompleteReplica(of id: TopicIDPartition) {
        let memory = self.context.watch.memory
        guard !memory.isCloud(id), let state = memory.metadata.partition(id), !state.isReassigning,
            let leader = memory.replicas[state.leader]?[id],
            case .success(let manifest?) = Result(catching: { try self.context.watch.store?.manifest(of: id) })
        else { return }
        func isComplete(_ node: NodeID) -> Bool {
            guard let replica = memory.replicas[node]?[id] else { return false }
            return replica.localStartOffset <= max(leader.logStartOffset, manifest.endOffset)
        }
        guard !isComplete(state.leader), let chosen = state.isr.first(where: isComplete) else { return }
        self.context.world.note(.client, "electing \(chosen), which has all records of \(leader.name)")
        let replicas = [chosen] + state.replicas.filter { $0 != chosen }
        self.client.run {
            self.admin.reassign(leader.name, to: replicas) { _ in
                self.admin.electPreferred(in: [leader.name]) { _ in }
            }
        }
    }
}
