package import Core
package import Metadata

/// Decides the next step of the cluster that becomes the mirror. It keeps no state, so any broker can continue.
///
/// | Topics | Next | Once |
/// |---|---|---|
/// | writable | `stop` | |
/// | stopping | `move` to stopped | all records are committed, and no transaction is open |
/// | stopped, with cuts | `endOfCuts` | all replicas that can be elected are cut |
/// | stopped | `settle` | all records are committed |
/// | mirroring | `activate` | |
package struct FailbackPlan: Sendable {
    package let link: MirrorLink
    /// The topics that are not mirrors of the link yet, in the given order.
    package private(set) var pairs: [Pair] = []
    /// What the replicas of the link's topics have told.
    package var logs: [TopicIDPartition: [TurningLog]] = [:]

    /// One of our topics with its copy in the other cluster.
    package struct Pair: Equatable, Sendable {
        package let topic: TopicImage
        /// Nil until the link stops it.
        package let mirror: MirrorTopic?
        package let copy: Lineage.Topic
    }

    package enum Action: Equatable, Sendable {
        case stop([StoppedTopic])
        /// Tell the other side the final ends.
        case report
        case move([MovedTopic])
        /// Remove the tails. If there are none, correct the groups and let the topics follow.
        case settle
        case activate
    }

    /// - Parameter isStored: whether `link` exists. Until then, a link of its name is an earlier one.
    package init(
        _ link: MirrorLink, isStored: Bool, lineage: Lineage, topics: [(topic: TopicImage, mirror: MirrorTopic?)]
    ) throws(TurnHalt) {
        self.link = link
        let byID = Dictionary(lineage.topics.map { ($0.id, $0) }) { $1 }
        let bySource = Dictionary(lineage.topics.map { ($0.sourceID, $0) }) { $1 }
        for (topic, mirror) in topics {
            if isStored, let mirror, mirror.link == link.name {
                guard mirror.isTurning else { continue }
                guard let copy = byID[mirror.sourceID] else {
                    throw .refusal(
                        "the other side has deleted it; delete it here, or keep it with 'apus mirror failover --topics'",
                        topic: topic.name)
                }
                self.pairs.append(Pair(topic: topic, mirror: mirror, copy: copy))
            } else if let copy = bySource[topic.id] {
                if let mirror, mirror.state != .promoted {
                    throw .refusal("it belongs to mirror '\(mirror.link)'; promote it first", topic: topic.name)
                }
                self.pairs.append(Pair(topic: topic, mirror: nil, copy: copy))
            }
        }
    }

    /// Throws unless the state of the other side's link allows a request.
    ///
    /// - Parameter peer: nil for a failback.
    package static func admit(_ peer: PeerRequest?, lineage: Lineage) throws(TurnHalt) {
        let isPromoted = lineage.link.state == .ended && lineage.topics.allSatisfy(\.isPromoted)
        guard let peer else {
            if isPromoted { return }
            throw .refusal(
                "mirror '\(lineage.link.name)' is not promoted on the other side; there, run 'apus mirror reverse' for "
                    + "a planned switch, or promote or fail over all topics first")
        }
        guard peer.action != .check else { return }
        guard lineage.link.reversal?.id == peer.id, isPromoted || peer.action == .stop else {
            throw .delay("a broker of the other side does not know this step of the reversal yet")
        }
    }

    /// Throws if this cluster has taken over later than the other one. Both have an ended link then, and a failback here would
    /// stop and cut the site that clients use.
    ///
    /// - Parameter topics: those of `own`. After an abandoned failback they have no shared ends, and it may begin again.
    package static func checkSide(_ own: MirrorLink, topics: [MirrorTopic], lineage: Lineage) throws(TurnHalt) {
        guard own.state == .ended, own.formerIDs.first == lineage.link.id,
            topics.contains(where: { !$0.sharedEnds.isEmpty })
        else { return }
        throw .refusal(
            "this cluster has taken over last, so run the failback on the other side; to set the newer records of this "
                + "cluster aside instead, run 'apus mirror delete \(own.name)' here first")
    }

    /// The move that ends the pending cuts of a topic. Throws while a replica that can be elected may have its tail.
    ///
    /// It needs nothing from the other side, because pending cuts also hold up a failover.
    package static func endOfCuts(_ cuts: [LogCut], in topic: TopicImage, logs: [TopicIDPartition: [TurningLog]])
        throws(TurnHalt) -> MovedTopic
    {
        for cut in cuts {
            guard let state = topic[cut.partition], state.hasLeader else {
                throw .delay("partition \(cut.partition) has no leader", topic: topic.name)
            }
            let replicas = logs[TopicIDPartition(topicID: topic.id, partition: cut.partition)] ?? []
            let done = replicas.filter { $0.leaderEpoch >= cut.leaderEpoch && $0.endOffset <= cut.offset }
            let late = Set(state.isr).subtracting(done.map(\.broker)).union(state.eligibleLeaders)
            guard let broker = late.min() else { continue }
            throw .delay(
                "broker \(broker) must cut partition \(cut.partition) and be in sync; start it if it is down",
                topic: topic.name)
        }
        return MovedTopic(topic.id, .endCut(cuts))
    }

    /// - Parameter peer: nil for a failback.
    package func next(for peer: PeerRequest.Action?) throws(TurnHalt) -> Action {
        precondition(self.link.state == .turning, "a link that does not turn would stop topics")
        let writable = self.pairs.filter { $0.mirror == nil }
        if !writable.isEmpty { return .stop(writable.map { StoppedTopic(id: $0.topic.id, sourceID: $0.copy.id) }) }
        var awaited: [Difference] = []
        var moves: [MovedTopic] = []
        for pair in self.pairs {
            for index in pair.topic.partitionIndexes {
                if let reason = self.obstacle(in: index, of: pair) {
                    awaited.append(Difference(pair.topic.name, index, reason))
                }
            }
            if pair.mirror?.state == .stopping { moves.append(MovedTopic(pair.topic.id, .seal)) }
            precondition(pair.mirror?.cuts.isEmpty == true, "a turn goes on while a cut is pending")
        }
        try TurnHalt.require(none: awaited, isRefusal: false)
        if peer == .stop { return .report }
        precondition(self.pairs.allSatisfy(\.copy.isPromoted), "a topic would follow its own mirror")
        for pair in self.pairs where peer == .finish {
            guard pair.copy.promotedEnds != PromotionCheck.sum(self.ends(of: pair)) else { continue }
            throw .refusal(
                "its logs may differ, as after a failover; run 'apus mirror failback \(self.link.name)' at the old source",
                topic: pair.topic.name)
        }
        if !moves.isEmpty { return .move(moves) }
        return self.pairs.isEmpty ? .activate : .settle
    }

    /// The log of a partition's current leader; nil if it has not answered.
    package func leader(of index: PartitionIndex, in topic: TopicImage) -> TurningLog? {
        topic.leaderLog(of: index, among: self.logs)
    }

    /// By index. All are known once `next` has returned `report` or `settle`.
    package func ends(of pair: Pair) -> [Offset] {
        pair.topic.partitionIndexes.compactMap { self.leader(of: $0, in: pair.topic)?.endOffset }
    }

    /// The lowest offset at which all replicas can be cut. A silent replica may have compacted any of its records.
    package func cutFloor(of index: PartitionIndex, in topic: TopicImage, isCompacted: Bool) -> Offset {
        let logs = self.replicas(of: index, in: topic)
        let isWhole = Set(logs.map(\.broker)).isSuperset(of: topic[index]?.replicas ?? [])
        return logs.map { isCompacted && !isWhole ? $0.endOffset : $0.cutFloor }.max() ?? 0
    }

    private func replicas(of index: PartitionIndex, in topic: TopicImage) -> [TurningLog] {
        self.logs[TopicIDPartition(topicID: topic.id, partition: index)] ?? []
    }

    private func obstacle(in index: PartitionIndex, of pair: Pair) -> String? {
        guard let leader = self.leader(of: index, in: pair.topic) else {
            return "its leader does not answer"
        }
        // A follower that is not stopped may still compact its log.
        if let log = self.replicas(of: index, in: pair.topic).first(where: { !$0.isStopped }) {
            return "broker \(log.broker) has not stopped it yet; check its in-sync replicas"
        }
        guard leader.highWatermark == leader.endOffset else {
            return
                "its records from offset \(leader.highWatermark) on are not committed yet; check its in-sync replicas"
        }
        if pair.mirror?.state == .stopping, let producer = leader.openProducers.min() {
            return "producer \(producer) has an open transaction, which must end or time out"
        }
        return nil
    }
}
