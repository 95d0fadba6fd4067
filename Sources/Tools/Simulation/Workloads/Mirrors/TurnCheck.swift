import Core
import Metadata

/// Checks two sites that take turns as the source of a mirror. It observes both.
///
/// It takes the state of a turn from their metadata, because a request can take effect long after its operator has gone on.
final class TurnCheck: Check {
    private let sites: [ClusterMemory]
    /// The links that have made a topic writable without stopping its source.
    private(set) var splitLinks: Set<Int64> = []
    /// The last state of each mirror topic at either site.
    private var states: [TopicID: MirrorTopic.State] = [:]

    static let linkName = "drill"
    static let topics = ["drill-a", "drill-b"]

    init(_ one: ClusterMemory, _ other: ClusterMemory) { self.sites = [one, other] }

    /// The link of the last complete turn, or else the first link, and the index of its site.
    var current: (site: Int, link: MirrorLink)? {
        var found: (site: Int, link: MirrorLink)?
        for (site, memory) in self.sites.enumerated() {
            guard let link = memory.metadata.mirrorLink(named: Self.linkName), link.state != .turning else { continue }
            if let known = found, known.link.formerIDs.count > link.formerIDs.count { continue }
            found = (site: site, link: link)
        }
        return found
    }

    /// Whether the logs may diverge, so that only a failback joins the sites again.
    var isSplit: Bool { self.current.map { self.splitLinks.contains($0.link.id) } ?? false }

    /// Whether an unclean election has lost records that the checks rely on.
    var isBlind: Bool {
        self.sites.contains { memory in
            memory.forks.keys.contains { id in
                let name = memory.topicNames[id.topicID] ?? ""
                return (name.hasPrefix("__") || Self.topics.contains(name)) && !memory.losses(of: id).isEmpty
            }
        }
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .quorum:
            // A batch of metadata is complete now.
            for name in Self.topics { try self.checkTopic(name, in: memory) }
        case .deleted(_, let name):
            guard Self.topics.contains(name), !self.isSplit else { return }
            throw Violation(.wholeReversal, "\(name) is deleted without a failover")
        case .committed(let id, let from, _):
            guard let batch = memory.committed[id]?.batch(at: from) else { return }
            for fork in memory.forks[id] ?? [] where fork.isCut && fork.givesUp(batch) {
                throw Violation(.sameCopy, "\(memory.name(id)) commits \(batch) again, which a failback has cut")
            }
        case .started, .ended, .emptied, .partition, .replica, .removed, .served, .located, .acknowledged: break
        }
    }

    private func checkTopic(_ name: String, in memory: ClusterMemory) throws(Violation) {
        let other = self.sites[0] === memory ? self.sites[1] : self.sites[0]
        guard let topic = memory.metadata.topic(named: name) else { return }
        if let mirror = memory.metadata.mirrorTopic(named: name) {
            if self.states.updateValue(mirror.state, forKey: topic.id) != mirror.state {
                try self.checkNewState(mirror, of: topic, in: memory, source: other)
            }
            guard mirror.cuts.isEmpty || self.isSplit else {
                throw Violation(.wholeReversal, "\(name) is cut without a failover")
            }
            if mirror.cuts.isEmpty { try self.checkCutsAreMade(in: topic, memory) }
        }
        if memory.isWritable(name), other.isWritable(name), !self.isSplit {
            throw Violation(.oneWritableSite, "\(name) is writable at both sites without a failover")
        }
    }

    /// A cut may end only when no replica that a clean election can choose has the tail.
    private func checkCutsAreMade(in topic: TopicImage, _ memory: ClusterMemory) throws(Violation) {
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            guard let forks = memory.forks[id], let state = topic[index] else { continue }
            for node in state.isr + state.eligibleLeaders {
                guard let replica = memory.replicas[node]?[id], forks.contains(where: { $0.isCutMissed(by: replica) })
                else { continue }
                throw Violation(.samePrefix, "node \(node) may lead \(memory.name(id)), although it has missed a cut")
            }
        }
    }

    private func checkNewState(
        _ mirror: MirrorTopic, of topic: TopicImage, in memory: ClusterMemory, source: ClusterMemory
    ) throws(Violation) {
        guard let link = memory.metadata.mirrorLink(named: mirror.link) else { return }
        if mirror.state == .promoted, mirror.promotedEnds == nil || !link.isReversing {
            self.splitLinks.insert(link.id)
            return
        }
        guard !mirror.isTurning, !self.isBlind else { return }
        guard mirror.state != .failed else {
            throw Violation(.trueMirrorFailure, "\(topic.name) has failed: \(mirror.reason ?? "")")
        }
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            let sourceID = TopicIDPartition(topicID: mirror.sourceID, partition: index)
            let end = source.claimedEnd(sourceID)
            if mirror.state == .promoted, memory.claimedEnd(id) != end {
                throw Violation(
                    .wholeReversal,
                    "\(memory.name(id)) takes over at \(memory.claimedEnd(id)), but its source ends at \(end)")
            }
            // `MirrorCheck` compares the batches that are copied from now on.
            for batch in memory.committed[id]?.batches ?? [] {
                let original: BatchDigest? = source.committed[sourceID]?.batch(at: batch.baseOffset)
                let isSame: Bool? = original.map { BatchContent($0) == BatchContent(batch) }
                if isSame ?? (batch.endOffset <= end) { continue }
                throw Violation(
                    .sameCopy,
                    "\(memory.name(id)) keeps \(batch), but the source has \(original?.description ?? "nothing")")
            }
        }
    }
}

/// What is equal in the copies of a batch at both sites.
struct BatchContent: Hashable {
    private let offsets: Range<Offset>
    /// Nil for a marker, whose record has the epoch of a coordinator.
    private let records: UInt64?
    private let isAbort: Bool

    init(_ batch: BatchDigest) {
        self.offsets = batch.baseOffset..<batch.endOffset
        self.records = batch.isMarker ? nil : batch.records
        self.isAbort = batch.isAbort
    }
}

extension ClusterMemory {
    /// Whether the topic exists, and the committed metadata lets clients write to it.
    func isWritable(_ topic: String) -> Bool {
        self.metadata.topic(named: topic) != nil && self.metadata.writers(ofTopic: topic) == .clients
    }
}
