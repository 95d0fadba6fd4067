import Assembly
import Core
import Metadata
import Replicas

/// Checks records: all replicas have the same committed records, and members of the ISR and ELR have all of them.
package final class ReplicationCheck: Check {
    /// Partitions that the metadata has changed. Brokers apply a batch of records as a whole, so states between its
    /// records are not checked.
    private var changed: [TopicIDPartition] = []

    package init() {}

    package func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .replica(let node, let was, let now):
            try self.checkHighWatermark(node, was, now, memory)
            try self.checkPrefix(node, now, memory)
            try self.checkEligible(node, now, memory)
            guard !memory.predatesElection(now, on: node) else { return }
            if now.role == .leader, was?.role != .leader || was?.leaderEpoch != now.leaderEpoch {
                try self.checkLeader(node, now, memory)
            }
            if was?.logEndOffset ?? 0 > now.logEndOffset { try self.checkMember(node, now, memory) }
        case .committed(let id, _, _): try self.checkMembers(of: id, memory)
        case .partition(let id, _): self.changed.append(id)
        case .quorum:
            let changed = self.changed
            self.changed.removeAll(keepingCapacity: true)
            for id in changed { try self.checkMembers(of: id, memory) }
        case .started, .ended, .emptied, .deleted, .removed, .served, .located, .acknowledged: break
        }
    }

    private func checkMembers(of id: TopicIDPartition, _ memory: ClusterMemory) throws(Violation) {
        for node in memory.metadata.partition(id)?.isr ?? [] {
            guard let figures = memory.replicas[node]?[id], !memory.predatesElection(figures, on: node) else {
                continue
            }
            try self.checkMember(node, figures, memory)
        }
    }

    private func checkHighWatermark(
        _ node: NodeID, _ was: PartitionFigures?, _ now: PartitionFigures, _ memory: ClusterMemory
    ) throws(Violation) {
        if let was, was.role == .leader, now.role == .leader, now.leaderEpoch == was.leaderEpoch,
            now.highWatermark < was.highWatermark
        {
            throw Violation(
                .monotonicHighWatermark,
                "leader \(node) of \(now.name) went from \(was.highWatermark) back to \(now.highWatermark) in epoch "
                    + "\(now.leaderEpoch)")
        }
        let lostEnd = memory.forksMissed(by: now, on: node).map(\.end).max()
        let committed = max(memory.claimedEnd(now.id), lostEnd ?? 0)
        if now.highWatermark > committed, memory.logs[node]?[now.id]?.isUnreadable != true,
            !memory.hasReturnedRecords(now)
        {
            throw Violation(
                .monotonicHighWatermark,
                "\(now.name) on node \(node) has high watermark \(now.highWatermark), leaders have committed "
                    + "\(committed)")
        }
    }

    private func checkPrefix(_ node: NodeID, _ now: PartitionFigures, _ memory: ClusterMemory) throws(Violation) {
        guard let log = memory.logs[node]?[now.id], let committed = memory.committed[now.id] else { return }
        var end = min(now.highWatermark, log.batches.endOffset)
        for fork in memory.forksMissed(by: now, on: node) { end = min(end, fork.start ?? end) }
        if memory.hasReturnedRecords(now) { end = min(end, committed.endOffset) }
        guard end > log.verifiedEnd else { return }
        // A leader knows no epochs below its log start, so a follower's records there may diverge. No client can read them.
        if let conflict = log.firstDifference(
            from: committed, since: now.logStartOffset, upTo: end, isCompacted: memory.isCompacted(now.id))
        {
            throw Violation(
                .samePrefix, "\(now.name) on node \(node) has \(conflict.own), committed is \(conflict.other)")
        }
        memory.logs[node]?[now.id]?.verifiedEnd = end
    }

    /// A broker that has registered since its start and is in the committed ISR may be elected at any time.
    private func checkMember(_ node: NodeID, _ now: PartitionFigures, _ memory: ClusterMemory) throws(Violation) {
        let committed = memory.committedEnd(now.id)
        guard now.logEndOffset < committed, memory.isRegistered(node), !memory.isCloud(now.id),
            memory.metadata.partition(now.id)?.isr.contains(node) ?? false
        else { return }
        throw Violation(
            .completeISR,
            "\(node) is in the ISR of \(now.name) with a log up to \(now.logEndOffset), committed is \(committed)")
    }

    /// The election of such a broker needs further faults at the right time, so it is not awaited.
    private func checkEligible(_ node: NodeID, _ now: PartitionFigures, _ memory: ClusterMemory) throws(Violation) {
        let committed = memory.committedEnd(now.id)
        guard now.logEndOffset < committed, let registration = memory.metadata.brokers[node],
            registration.epoch == memory.brokerEpochs[node], !memory.isCloud(now.id),
            memory.metadata.partition(now.id)?.leaderRecoveryState == .recovered,
            memory.metadata.partition(now.id)?.eligibleLeaders.contains(node) ?? false
        else { return }
        throw Violation(
            .completeELR,
            "\(node) is in the ELR of \(now.name) with a log up to \(now.logEndOffset), committed is \(committed)")
    }

    private func checkLeader(_ node: NodeID, _ now: PartitionFigures, _ memory: ClusterMemory) throws(Violation) {
        guard let committed = memory.committed[now.id], let log = memory.logs[node]?[now.id] else { return }
        // After a restart, a broker may consider itself leader of an old epoch until it has read the latest metadata.
        // No replica follows it.
        guard memory.metadata.partition(now.id)?.leaderEpoch == now.leaderEpoch else { return }
        if now.logEndOffset < committed.endOffset {
            throw Violation(
                .completeLeader,
                "node \(node) leads \(now.name) in epoch \(now.leaderEpoch) with a log up to \(now.logEndOffset), "
                    + "committed is \(committed.endOffset)")
        }
        let conflict = log.firstDifference(
            from: committed, upTo: committed.endOffset, isCompacted: memory.isCompacted(now.id))
        guard !log.isUnreadable, let conflict else { return }
        throw Violation(
            .completeLeader,
            "node \(node) leads \(now.name) in epoch \(now.leaderEpoch) with \(conflict.own), committed is "
                + "\(conflict.other)")
    }
}
