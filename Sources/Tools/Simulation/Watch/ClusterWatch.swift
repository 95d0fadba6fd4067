import Assembly
import ControllerNode
import Core
import Log
import Metadata
import Raft
import Replicas
import SimulatedStorage
import System
import Wire

/// Observes a cluster: after every event it inspects the affected node, updates `ClusterMemory` and calls the checks.
///
/// Observation does not affect the simulation and draws no random numbers.
package final class ClusterWatch {
    package let cluster: SimulatedCluster
    package let memory = ClusterMemory()
    package private(set) var checks: [any Check]
    /// The first violation.
    package private(set) var violation: Violation?

    /// Nil if the cluster has no object store.
    let store: ObservedStore?

    private var lives: [NodeID: Int] = [:]
    /// The value of `SimulatedNode.emptiedCount` at the start of each node's process.
    private var emptied: [NodeID: Int] = [:]
    private var replicaChanges: [NodeID: Int] = [:]
    /// The nodes that had changed bits at the last look.
    private var rotten: Set<NodeID> = []
    private var states: [TopicIDPartition: PartitionState] = [:]
    /// The committed records of deleted topics, which must all be there if a topic comes back.
    private var binned: [TopicIDPartition: BatchList] = [:]
    private var metadata = CommittedMetadata()

    package init(_ cluster: SimulatedCluster, checks: [any Check] = ClusterWatch.allChecks()) {
        self.cluster = cluster
        self.checks = checks + [LossCheck(cluster.faultModel)] + (VerdictCheck(cluster).map { [$0] } ?? [])
        self.store = cluster.store.map { ObservedStore($0) }
        if let store = self.store { self.watch(store) }
    }

    /// Whether a topic may wait in the bin for longer than a simulation does: the controller's clock is behind its deletion.
    func isHeldInBin(_ topic: TopicID) -> Bool {
        guard self.cluster.hasClockJumped, self.memory.metadata.isBinned(topic),
            let entry = self.memory.metadata.bin[topic], let time = self.cluster.activeController?.host?.wallClock
        else { return false }
        return time < entry.time
    }

    /// New instances of the checks that apply to every simulation.
    package static func allChecks() -> [any Check] {
        [QuorumCheck(), LeadershipCheck(), ReplicationCheck(), ClientCheck(), RecoveryCheck()]
    }

    package func add(_ check: any Check) { self.checks.append(check) }

    // MARK: - Looking

    /// Inspects the node that the last event has affected, or all nodes if it is unknown.
    package func lookAfterEvent() {
        let world = self.cluster.world
        guard world.isActive else { return }
        if world.activeHost < 0 { return self.lookAtAll() }
        for node in self.cluster.nodes where node.host?.number == world.activeHost { return self.look(at: node) }
    }

    /// Inspects all nodes.
    package func lookAtAll() {
        for node in self.cluster.nodes { self.look(at: node) }
    }

    /// Inspects one node.
    package func look(at node: SimulatedNode) {
        guard self.violation == nil else { return }
        if let call = node.forbiddenFileCall { return self.report(Violation(.noFileCallOnLoop, call)) }
        guard let process = node.node else {
            if self.lives.removeValue(forKey: node.id) != nil { self.forget(node.id) }
            return
        }
        if self.lives[node.id] != node.starts {
            if self.lives[node.id] != nil { self.forget(node.id) }
            self.lives[node.id] = node.starts
            if self.emptied[node.id, default: 0] != node.emptiedCount {
                self.emptied[node.id] = node.emptiedCount
                self.show(.emptied(node.id))
            }
            self.memory.registrationsAtStart[node.id] = self.memory.metadata.brokers[node.id]?.epoch ?? .unknown
            self.show(.started(node.id))
        }
        guard node.host?.isHalted == false else { return self.lookAtLast(of: node.id, process) }
        self.memory.brokerEpochs[node.id] = process.brokerEpoch
        self.lookAtQuorum(of: node.id, process)
        self.lookAtReplicas(of: node.id, process)
    }

    /// Adds an observation of a client.
    package func tell(_ observation: ClusterObservation) { self.show(observation) }

    /// Adds a violation that was found elsewhere.
    package func report(_ violation: Violation) {
        if self.violation == nil { self.violation = violation }
    }

    private func show(_ observation: ClusterObservation) {
        guard self.violation == nil else { return }
        do throws(Violation) {
            for check in self.checks { try check.check(observation, in: self.memory) }
        } catch {
            self.violation = error
        }
    }

    private func forget(_ node: NodeID) {
        self.memory.replicas[node] = nil
        self.memory.logs[node] = nil
        self.memory.quorum[node] = nil
        self.memory.quorumLogs[node] = nil
        self.replicaChanges[node] = nil
        self.show(.ended(node))
    }

    // MARK: - The quorum

    private func lookAtQuorum(of id: NodeID, _ process: Node) {
        let now = process.quorum
        let was = self.memory.quorum[id]
        guard now != was else { return }
        self.memory.quorum[id] = now
        if was == nil || was?.logEndOffset != now.logEndOffset || was?.epochs != now.epochs
            || was?.logStartOffset != now.logStartOffset
        {
            let epochs = now.epochs.map { (epoch: $0.epoch, start: $0.startOffset) }
            self.memory.quorumLogs[id, default: ObservedLog(startingAt: now.logStartOffset)].follow(
                start: now.logStartOffset, end: now.logEndOffset, epochs: epochs
            ) { (from, to, bytesMax) throws(LogError) in
                try process.storedMetadata(from: from, to: to, bytesMax: bytesMax)
            }
        }
        self.memory.noteMetadataCommitted(upTo: now.highWatermark ?? 0, in: now.election.epoch)
        self.cluster.node(id).disk.inspecting { self.extendMetadata(to: now.highWatermark ?? 0, from: process) }
        self.show(.quorum(id, was: was, now: now))
    }

    private func extendMetadata(to end: Offset, from process: Node) {
        guard end > self.memory.metadataLog.endOffset else { return }
        do {
            while end > self.memory.metadataLog.endOffset {
                let bytes = try process.storedMetadata(
                    from: self.memory.metadataLog.endOffset, to: end, bytesMax: 1 << 20)
                let read = try self.metadata.read(bytes, after: &self.memory.metadataLog)
                for change in read {
                    self.memory.metadata = change.image
                    for observation in change.observations { self.showPartition(observation) }
                }
                if bytes.count == 0 { return }
            }
        } catch {
            self.report(Violation(.sameMetadata, "committed metadata cannot be read: \(error)"))
        }
    }

    private func showPartition(_ observation: ClusterObservation) {
        switch observation {
        case .partition(let id, let state):
            self.memory.noteLeader(of: id, state)
            if let committed = self.binned.removeValue(forKey: id) { self.memory.committed[id] = committed }
            guard let before = self.states.updateValue(state, forKey: id) else {
                self.memory.committed[id] = BatchList()
                self.memory.topicNames[id.topicID] = self.memory.metadata.topic(id: id.topicID)?.name
                break
            }
            if state.leaderEpoch > before.leaderEpoch { self.memory.noteCut(of: id, beginning: state.leaderEpoch) }
            if state.hasLeader, state.leaderRecoveryState == .recovering, !self.memory.isCloud(id),
                !(before.isr + before.eligibleLeaders).contains(state.leader)
            {
                let setting = self.memory.metadata.dynamicValue(
                    topic: self.memory.topicNames[id.topicID] ?? "", key: "unclean.leader.election.enable")
                // If the last election's leader never led, the records were given up by that election or a later one.
                let isPending = self.memory.forks[id]?.contains { $0.start == nil } == true
                let fork = LogFork(
                    epoch: state.leaderEpoch, isAllowed: setting == "true",
                    committedEnd: isPending ? 0 : self.memory.claimedEnd(id))
                self.memory.forks[id, default: []].append(fork)
            }
        case .deleted(let topic, _):
            for id in self.memory.committed.keys where id.topicID == topic {
                self.binned[id] = self.memory.committed.removeValue(forKey: id)
            }
        case .started, .ended, .emptied, .quorum, .replica, .removed, .committed, .served, .located, .acknowledged:
            break
        }
        self.show(observation)
    }

    // MARK: - Replicas

    private func lookAtReplicas(of id: NodeID, _ process: Node) {
        let partitions = process.replicas
        if self.cluster.node(id).isRotten {
            self.rotten.insert(id)
        } else if self.rotten.remove(id) != nil {
            // The repaired logs are compared from their start.
            self.memory.logs[id] = nil
            for partition in partitions where self.memory.committed[partition.id] != nil {
                self.follow(partition, partition.figures, of: id)
            }
        }
        if self.replicaChanges[id] != process.replicaChanges {
            self.replicaChanges[id] = process.replicaChanges
            let present = Set(partitions.map(\.id))
            for gone in (self.memory.replicas[id] ?? [:]).keys.sorted() where !present.contains(gone) {
                self.memory.replicas[id]?[gone] = nil
                self.memory.logs[id]?[gone] = nil
                self.show(.removed(id, gone))
            }
        }
        for partition in partitions { self.look(at: partition, of: id) }
    }

    /// After a halt within an event, the state of a process is not checked. But the records that it has committed
    /// before still count.
    private func lookAtLast(of node: NodeID, _ process: Node) {
        for partition in process.replicas {
            let now = partition.figures
            self.memory.claim(now, of: node, after: self.memory.replicas[node]?[now.id])
            self.noteUnobserved(now)
        }
    }

    private func noteUnobserved(_ now: PartitionFigures) {
        self.memory.unobservedStarts[now.id] = max(self.memory.unobservedStarts[now.id] ?? 0, now.logStartOffset)
    }

    private func look(at partition: Partition, of node: NodeID) {
        let now = partition.figures
        let was = self.memory.replicas[node]?[now.id]
        if let was, was.isSameForChecks(as: now) { return }
        self.memory.replicas[node, default: [:]][now.id] = now
        self.memory.claim(now, of: node, after: was)
        if was?.role != .leader, self.memory.isCloud(now.id) {
            // A takeover replaces the log, and it counts only afterwards.
            self.memory.logs[node]?[now.id] = nil
            guard now.role == .leader else { return }
        }
        // Records that were retrieved from the store are compared too.
        let hasRetrieved = now.localStartOffset < was?.localStartOffset ?? 0 && now.logEndOffset == was?.logEndOffset
        if hasRetrieved { self.memory.logs[node]?[now.id] = nil }
        // Of deleted partitions and rotten disks, only the state of the replica is recorded.
        guard self.memory.committed[now.id] != nil, !self.cluster.node(node).isRotten else {
            return self.noteUnobserved(now)
        }
        if was == nil || was?.logEndOffset != now.logEndOffset || was?.epochs != now.epochs
            || was?.localStartOffset != now.localStartOffset || self.memory.isCloud(now.id) && was?.role != .leader
        {
            self.follow(partition, now, of: node)
        }
        if self.memory.logs[node]?[now.id]?.isUnreadable == true { self.noteUnobserved(now) }
        if self.memory.forksMissed(by: now, on: node).isEmpty {
            self.extendCommitted(partition, now, of: node)
            if was?.compactedEnd != now.compactedEnd || was?.role != now.role || hasRetrieved {
                self.compareRecords(of: partition, now, of: node)
            }
        }
        self.show(.replica(node, was: was, now: now))
    }

    private func follow(_ partition: Partition, _ now: PartitionFigures, of node: NodeID) {
        let epochs = now.epochs.map { (epoch: $0.epoch, start: $0.startOffset) }
        let fresh = ObservedLog(startingAt: now.localStartOffset)
        self.memory.logs[node, default: [:]][now.id, default: fresh].follow(
            start: now.localStartOffset, end: now.logEndOffset, epochs: epochs
        ) { (from, to, bytesMax) throws(LogError) in
            try partition.storedBatches(from: from, to: to, bytesMax: bytesMax)
        }
    }

    /// Adds the records below the high watermark to the committed log.
    private func extendCommitted(_ partition: Partition, _ now: PartitionFigures, of node: NodeID) {
        let end = min(now.highWatermark, self.memory.claimed[now.id] ?? 0)
        guard let log = self.memory.logs[node]?[now.id], let from = self.memory.committed[now.id]?.endOffset,
            end > from
        else { return }
        // Differences below this offset are reported by a check.
        let isCompacted = self.memory.isCompacted(now.id)
        if let committed = self.memory.committed[now.id],
            log.firstDifference(from: committed, upTo: from, isCompacted: isCompacted) != nil
        {
            return
        }
        if log.batches.startOffset > from { self.commitFromStore(now.id, upTo: min(end, log.batches.startOffset)) }
        let localFrom = self.memory.committedEnd(now.id)
        for batch in log.batches.batches[log.batches.index(after: from)...] where batch.endOffset <= end {
            self.memory.commit(batch, of: now.id, isCompacted: isCompacted)
        }
        let reached = self.memory.committedEnd(now.id)
        guard reached > from else { return }
        self.keepRecords(of: partition, from: localFrom, to: reached)
        self.show(.committed(now.id, from: from, to: reached))
    }
}

extension PartitionFigures {
    /// Whether all values that the checks use are equal. The leader's view of its followers changes with every fetch
    /// and is not used.
    fileprivate func isSameForChecks(as other: PartitionFigures) -> Bool {
        self.highWatermark == other.highWatermark && self.logEndOffset == other.logEndOffset
            && self.role == other.role && self.leaderEpoch == other.leaderEpoch
            && self.partitionEpoch == other.partitionEpoch && self.logStartOffset == other.logStartOffset
            && self.compactedEnd == other.compactedEnd && self.isr == other.isr && self.epochs == other.epochs
            && self.isLogFailed == other.isLogFailed && self.localStartOffset == other.localStartOffset
    }
}
