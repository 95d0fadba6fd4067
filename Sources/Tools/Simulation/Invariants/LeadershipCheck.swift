import Assembly
import Core
import Metadata
import Replicas

/// Checks partition leaders: there is one in each leader epoch, the controller has elected it, and its ISR is
/// committed.
package final class LeadershipCheck: Check {
    private struct Term: Hashable {
        var partition: TopicIDPartition
        var epoch: LeaderEpoch
    }

    private struct Version: Hashable {
        var partition: TopicIDPartition
        var epoch: PartitionEpoch
    }

    /// The elected leaders.
    private var named: [Term: NodeID] = [:]
    /// The committed ISRs in ascending order.
    private var isrs: [Version: [NodeID]] = [:]

    /// Partitions that the metadata has changed. Brokers apply a batch of records as a whole, so states between its
    /// records are not checked.
    private var changed: [TopicIDPartition] = []

    package init() {}

    package func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .partition(let id, let state):
            try self.take(id, state, memory)
            self.changed.append(id)
        case .quorum:
            for id in self.changed { try self.checkLeader(of: id, memory) }
            self.changed.removeAll(keepingCapacity: true)
        case .replica(let node, let was, let now): try self.checkReplica(node, was, now)
        case .started, .ended, .emptied, .deleted, .removed, .committed, .served, .located, .acknowledged:
            break
        }
    }

    private func take(_ id: TopicIDPartition, _ state: PartitionState, _ memory: ClusterMemory) throws(Violation) {
        let term = Term(partition: id, epoch: state.leaderEpoch)
        if state.hasLeader {
            if let before = self.named[term], before != state.leader {
                throw Violation(
                    .onePartitionLeader,
                    "the controller elected \(before) and \(state.leader) for \(memory.name(id)) in epoch "
                        + "\(state.leaderEpoch)")
            }
            self.named[term] = state.leader
            if !state.isr.contains(state.leader) {
                throw Violation(
                    .committedISR, "leader \(state.leader) of \(memory.name(id)) is not in its ISR \(state.isr)")
            }
        }
        self.isrs[Version(partition: id, epoch: state.partitionEpoch)] = state.isr.sorted()
    }

    /// An elected leader must not be fenced.
    private func checkLeader(of id: TopicIDPartition, _ memory: ClusterMemory) throws(Violation) {
        guard let state = memory.metadata.partition(id), state.hasLeader else { return }
        if memory.metadata.brokers[state.leader]?.isFenced ?? true {
            throw Violation(
                .servingLeader,
                "the controller elected \(state.leader) for \(memory.name(id)) in epoch \(state.leaderEpoch), "
                    + "which is fenced")
        }
    }

    private func checkReplica(
        _ node: NodeID, _ was: PartitionFigures?, _ now: PartitionFigures
    ) throws(Violation) {
        if let was, now.leaderEpoch < was.leaderEpoch || now.partitionEpoch < was.partitionEpoch {
            throw Violation(
                .monotonicEpochs,
                "\(now.name) on node \(node) went from epochs \(was.leaderEpoch), \(was.partitionEpoch) back to "
                    + "\(now.leaderEpoch), \(now.partitionEpoch)")
        }
        guard now.role == .leader else { return }
        let named = self.named[Term(partition: now.id, epoch: now.leaderEpoch)]
        if named != node {
            throw Violation(
                .onePartitionLeader,
                "node \(node) leads \(now.name) in epoch \(now.leaderEpoch), the controller elected "
                    + (named.map(\.description) ?? "none"))
        }
        let isr = self.isrs[Version(partition: now.id, epoch: now.partitionEpoch)]
        if isr != now.isr {
            throw Violation(
                .committedISR,
                "leader \(node) of \(now.name) uses ISR \(now.isr) in partition epoch \(now.partitionEpoch), "
                    + "committed is \(isr.map(\.description) ?? "none")")
        }
    }
}
