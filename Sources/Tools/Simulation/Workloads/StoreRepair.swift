import Administration
import Client
import Core
import Metadata
import Replicas
import Wire

/// An operator who follows the manual when both a replica and the store lack records that another replica has.
///
/// Copying the newer objects back does not help once another leader has continued the older store's manifest.
final class StoreRepair: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    private let context: WorkloadContext
    /// Lazy, because creating a client early would change every seed's run.
    private lazy var client = self.context.makeClient("store-repair")
    private lazy var admin = AdminClient(cluster: self.client.makeCluster())
    private var restarted: [TopicIDPartition: Set<NodeID>] = [:]

    init(_ context: WorkloadContext) { self.context = context }

    /// Makes one attempt. Does nothing unless the leader's log begins after the end of the store.
    func electCompleteReplica(of id: TopicIDPartition) {
        let memory = self.context.watch.memory
        guard !memory.isCloud(id), let state = memory.metadata.partition(id),
            let leader = memory.replicas[state.leader]?[id],
            case .success(let manifest?) = Result(catching: { try self.context.watch.store?.manifest(of: id) })
        else { return }
        func isComplete(_ node: NodeID) -> Bool {
            guard let replica = memory.replicas[node]?[id] else { return false }
            return replica.localStartOffset <= max(leader.logStartOffset, manifest.endOffset)
        }
        // A reassignment cannot finish before this election. Keep its target replicas.
        let target = state.replicas.filter { !state.removingReplicas.contains($0) }
        let complete = state.isr.filter(isComplete)
        guard !isComplete(state.leader), let chosen = complete.first(where: target.contains) ?? complete.first else {
            return
        }
        self.context.world.note(.client, "electing \(chosen), which has all records of \(leader.name)")
        let replicas = [chosen] + target.filter { $0 != chosen }
        let topic = leader.name.topic
        if state.replicas.first == chosen, memory.metadata.preferredLeader(of: state, topic: topic) != chosen {
            self.client.run {
                self.admin.change(SettingChange(.delete, ZoneConfigKey.drained, nil), of: .allBrokers) { _ in }
                self.admin.change(SettingChange(.delete, ZoneConfigKey.leaders, nil), of: .topic(topic)) { _ in }
            }
        }
        self.client.run {
            self.admin.reassign(leader.name, to: replicas) { _ in
                self.admin.electPreferred(in: [leader.name]) { _ in }
            }
        }
    }

    /// Makes one attempt after tiering was switched off. Restarts a follower once, while all replicas are in sync.
    func restartIncompleteReplica(of id: TopicIDPartition) {
        let memory = self.context.watch.memory
        guard let state = memory.metadata.partition(id), state.isr.count == state.replicas.count,
            case .success(let manifest) = Result(catching: { try self.context.watch.store?.manifest(of: id) })
        else { return }
        let storedEnd: Offset = manifest?.endOffset ?? 0
        let incomplete = state.replicas.filter { node in
            memory.replicas[node]?[id].map { $0.localStartOffset > max($0.logStartOffset, storedEnd) } == true
        }
        guard !incomplete.contains(state.leader) else { return self.electCompleteReplica(of: id) }
        guard let first = incomplete.first, self.restarted[id, default: []].insert(first).inserted else { return }
        self.context.world.note(.client, "restarting \(first), which lacks records of \(memory.name(id))")
        self.context.cluster.running.first { $0.id == first }?.shutDown()
    }
}
