package import Core
import Log
import Metadata
import Replicas

// Checks excuse only what these functions name, and `LossCheck` requires that the cluster has reported it.
extension ClusterMemory {
    /// The committed offsets that unclean elections have given up. Other records may have these offsets by now.
    package func losses(of id: TopicIDPartition) -> [Range<Offset>] {
        (self.forks[id] ?? []).filter { !$0.isCut }.map(\.lost).filter { !$0.isEmpty }
    }

    func hasLost(_ offsets: Range<Offset>, of id: TopicIDPartition) -> Bool {
        self.losses(of: id).contains { $0.overlaps(offsets) }
    }

    /// Whether any partition of a topic has lost committed records.
    func hasLostRecords(of name: String) -> Bool {
        self.forks.keys.contains { $0.topicID == self.metadata.topicIDs[name] && !self.losses(of: $0).isEmpty }
    }

    func isGivenUp(_ batch: BatchDigest, of id: TopicIDPartition) -> Bool {
        self.forks[id]?.contains { $0.givesUp(batch) } ?? false
    }

    /// The end of what the elections after `epoch` have kept; nil if there was none.
    func keptEnd(of id: TopicIDPartition, after epoch: LeaderEpoch) -> Offset? {
        self.forks[id]?.filter { $0.epoch > epoch }.compactMap(\.start).min()
    }

    /// The forks whose records a replica may still take for committed.
    func forksMissed(by replica: PartitionFigures, on node: NodeID) -> [LogFork] {
        guard let forks = self.forks[replica.id] else { return [] }
        if self.predatesElection(replica, on: node) { return forks }
        return forks.filter { fork in
            guard fork.isCutMissed(by: replica) else { return false }
            return replica.leaderEpoch < fork.epoch || self.isOutOfSync(replica, on: node)
        }
    }

    /// Whether a replica's high watermark covers lost records that the last election has brought back. A follower then
    /// truncates nothing, and can join the ISR before the leader commits them again.
    func hasReturnedRecords(_ replica: PartitionFigures) -> Bool {
        guard let forks = self.forks[replica.id], let last = forks.last else { return false }
        return forks.dropLast().contains { last.bringsBack(committedOf: replica, lostIn: $0) }
    }

    /// Whether a replica may still have its log from before an unclean election, because it is not in sync since.
    func predatesElection(_ replica: PartitionFigures, on node: NodeID) -> Bool {
        guard let fork = self.forks[replica.id]?.last(where: { !$0.isCut }) else { return false }
        guard let start = fork.start, replica.leaderEpoch >= fork.epoch else { return true }
        if replica.hasRecords(since: fork.epoch) { return false }
        // The leader of a tiered partition first continues its log with the store, and so do its followers.
        if self.metadata.needsObjectStore(topic: replica.name.topic),
            replica.highWatermark < start || self.metadata.partition(replica.id)?.leaderRecoveryState == .recovering
        {
            return true
        }
        return self.isOutOfSync(replica, on: node)
    }

    private func isOutOfSync(_ replica: PartitionFigures, on node: NodeID) -> Bool {
        replica.role != .leader
            && !(self.isRegistered(node) && self.metadata.partition(replica.id)?.isr.contains(node) == true)
    }

    /// Tells the elections that a leader has missed what it has committed. A record counts against the first election that
    /// gives it up, because later elections cannot lose it again.
    func noteCommit(by leader: PartitionFigures, in epoch: LeaderEpoch) {
        var keptEnd = leader.highWatermark
        for (place, var fork) in (self.forks[leader.id] ?? []).enumerated()
        where epoch < fork.epoch || fork.start == nil {
            fork.noteCommit(by: leader, upTo: keptEnd)
            self.forks[leader.id]?[place] = fork
            if epoch < fork.epoch, let start = fork.start { keptEnd = min(keptEnd, start) }
        }
    }

    /// Appends a batch to the committed log, unless the log has its offset already.
    ///
    /// An election can bring back what an earlier election has given up. The lost batches before `batch` then return too,
    /// because other replicas may still have what the new leader has compacted away.
    func commit(_ batch: BatchDigest, of id: TopicIDPartition, isCompacted: Bool) {
        let forks: [LogFork] = isCompacted ? self.forks[id] ?? [] : []
        let returned: [BatchDigest] = forks.flatMap { $0.history(through: batch) ?? [] }
        for next in returned + [batch] where next.baseOffset >= self.committedEnd(id) {
            self.committed[id]?.append(next)
        }
    }

    /// Cuts the committed log back to what the first leader after an unclean election has kept.
    func settleElections(by leader: PartitionFigures) {
        let id = leader.id
        guard let forks = self.forks[id], let committed = self.committed[id] else { return }
        for (place, var fork) in forks.enumerated() where fork.start == nil && fork.epoch <= leader.leaderEpoch {
            let storedEnd = self.metadata.needsObjectStore(topic: leader.name.topic) ? self.storedEnds[id] : nil
            fork.settle(by: leader, committed: committed, storedEnd: storedEnd ?? 0)
            // Its last records may not have been observed.
            if let former = self.lastCommitters[id] { fork.noteCommit(by: former, upTo: former.highWatermark) }
            self.forks[id]?[place] = fork
            if let end = fork.start { self.truncateCommitted(id, to: end) }
        }
    }

    /// Cuts the committed log if the new leader epoch is that of a failback's cut. The fork outlasts the order in the
    /// metadata, because a replica may return later.
    func noteCut(of id: TopicIDPartition, beginning epoch: LeaderEpoch) {
        guard let name = self.topicNames[id.topicID], let mirror = self.metadata.mirrorTopic(named: name),
            let cut = mirror.cuts.first(where: { $0.partition == id.partition && $0.leaderEpoch == epoch })
        else { return }
        let fork = LogFork(cutAt: cut.offset, epoch: epoch, committedEnd: self.claimedEnd(id))
        self.forks[id, default: []].append(fork)
        self.truncateCommitted(id, to: cut.offset)
    }

    private func truncateCommitted(_ id: TopicIDPartition, to end: Offset) {
        self.committed[id]?.truncate(to: end)
        self.keyed[id]?.truncate(to: end)
        self.claimed[id] = self.claimed[id].map { min($0, end) }
        self.lastCommitters[id] = nil
        for (node, logs) in self.logs {
            if let log = logs[id] { self.logs[node]?[id]?.verifiedEnd = min(log.verifiedEnd, end) }
        }
    }
}
