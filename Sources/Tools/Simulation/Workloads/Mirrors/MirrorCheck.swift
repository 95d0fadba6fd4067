import Core
import Metadata
import Mirroring
import Replicas
import Wire

/// Compares what a standby commits with what its source has committed.
final class MirrorCheck: Check {
    private let source: ClusterMemory
    /// The end of the last batch of each partition that came from the source.
    private var copiedEnds: [TopicIDPartition: Offset] = [:]
    /// The batches of each partition of the source that a leader of the standby has had, committed or not. Those that
    /// cannot be identified have no epoch.
    private var taken: [TopicIDPartition: Set<BatchDigest>] = [:]

    init(source: ClusterWatch) { self.source = source.memory }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        if case .replica(let node, let was, let now) = observation, now.role == .leader {
            let continues = was?.role == .leader && was?.leaderEpoch == now.leaderEpoch
            self.noteTaken(by: now, on: node, from: continues ? was?.logEndOffset ?? 0 : 0, in: memory)
        }
        guard case .committed(let id, let from, _) = observation, let ours = memory.committed[id],
            let name = memory.metadata.topic(id: id.topicID)?.name,
            let mirror = memory.metadata.mirrorTopic(named: name), mirror.state != .promoted, mirror.state != .stopping,
            let link = memory.metadata.mirrorLink(named: mirror.link)
        else { return }
        let sourceID = TopicIDPartition(topicID: mirror.sourceID, partition: id.partition)
        guard let theirs = self.source.committed[sourceID] else { return }
        let isCompacted = self.source.mayCompact(sourceID)
        let mayHaveGaps = isCompacted || name == "expiring"
        let start: Offset = max(self.source.claimedStarts[sourceID] ?? 0, mirror.firstOffset(of: id.partition))
        let isTurned = !link.formerIDs.isEmpty
        func hasProducer(_ batch: BatchDigest, of original: BatchDigest) -> Bool {
            if link.producerID(of: original.producer) == batch.producer { return true }
            // A transaction that a cut has reopened goes on under the id that it had here.
            return link.isSameProducer(batch.producer, original.producer) && ours.isInOpenTransaction(batch)
        }
        for batch in ours.batches[ours.index(after: from)...] where batch.size > RecordBatchHeader.size {
            let original = theirs.batch(at: batch.baseOffset)
            let isTrimmed: Bool = batch.hasHoles && batch.baseOffset < start
            let isSame: Bool? = original.map { (whole: BatchDigest) -> Bool in
                let hasRecords: Bool = isTrimmed || whole.records == batch.records
                let hasContent: Bool = isCompacted || hasRecords && whole.timestamp == batch.timestamp
                return whole.endOffset == batch.endOffset && whole.isAbort == batch.isAbort
                    && hasProducer(batch, of: whole) && hasContent
            }
            // Records on a failing disk are served from memory, but cannot be observed.
            guard
                isSame ?? (batch.endOffset <= self.source.claimedEnd(sourceID))
                    || self.source.hasLost(batch.baseOffset..<batch.endOffset, of: sourceID)
            else {
                throw Violation(
                    .sameCopy,
                    "\(memory.name(id)) has \(batch), but the source has \(original?.description ?? "nothing")")
            }
            let before = self.copiedEnds.updateValue(batch.endOffset, forKey: id) ?? 0
            // After a turn, the copy continues records that it has not brought.
            if isTurned, batch.baseOffset == 0 || ours.batch(at: batch.baseOffset - 1) != nil { continue }
            guard mayHaveGaps || before == batch.baseOffset else {
                throw Violation(.sameCopy, "\(memory.name(id)) lacks offsets \(before)..<\(batch.baseOffset)")
            }
        }
    }

    private func noteTaken(by leader: PartitionFigures, on node: NodeID, from start: Offset, in memory: ClusterMemory) {
        guard start < leader.logEndOffset, let mirror = memory.metadata.mirrorTopic(named: leader.name.topic),
            mirror.state != .promoted
        else { return }
        let id = TopicIDPartition(topicID: mirror.sourceID, partition: leader.id.partition)
        var offset = start
        while offset < leader.logEndOffset {
            let ours = memory.logs[node]?[leader.id]?.batches.batch(at: offset)
            let end: Offset = ours?.endOffset ?? offset + 1
            var batch = BatchDigest(baseOffset: offset, endOffset: end, epoch: .unknown, bytes: 0)
            if let theirs = self.source.committed[id]?.batch(at: offset), theirs.endOffset == end,
                theirs.records == ours?.records, theirs.timestamp == ours?.timestamp
            {
                batch.epoch = theirs.epoch
            }
            self.taken[id, default: []].insert(batch)
            offset = end
        }
    }

    /// Whether the copy of a topic has taken records that the source has lost, or may have skipped to a log start among them.
    func mayDiverge(_ topic: TopicID) -> Bool {
        for id in self.source.forks.keys where id.topicID == topic {
            let start: Offset = self.source.claimedStarts[id] ?? 0
            if self.source.losses(of: id).contains(where: { $0.lowerBound < start }) { return true }
            for batch in self.taken[id] ?? [] where self.source.isGivenUp(batch, of: id) {
                if self.source.hasLost(batch.baseOffset..<batch.endOffset, of: id) { return true }
            }
        }
        return false
    }

    /// Whether a refused promotion shows that a topic may never equal its source.
    func isStuck(_ name: String, _ mirror: MirrorTopic, refusal: [Difference]) -> Bool {
        guard self.source.metadata.topic(id: mirror.sourceID) != nil else { return !refusal.isEmpty }
        guard refusal.contains(where: { $0.topic == name }) else { return false }
        if self.source.hasLostRecords(of: name) { return true }
        // A transaction that its coordinator has lost stays open.
        return self.source.hasLostRecords(of: InternalTopic.transactions)
            && self.source.committed.contains { id, log in
                guard id.topicID == mirror.sourceID, log.batches.contains(where: \.isTransactional) else {
                    return false
                }
                // A batch that was not observed may have begun a transaction.
                var observedEnd: Offset = 0
                for batch in log.batches where batch.baseOffset == observedEnd { observedEnd = batch.endOffset }
                return !log.openProducers.isEmpty || observedEnd < self.source.claimedEnd(id)
            }
    }

    /// Whether a copy that ends at `copied` lacks records before `end` that the source has neither lost nor deleted with their topic.
    func lacksRecords(from copied: Offset, to end: Offset, of id: TopicIDPartition) -> Bool {
        self.source.committed[id] != nil
            && stride(from: copied.rawValue, to: end.rawValue, by: 1).contains {
                !self.source.hasLost(Offset($0)..<Offset($0 + 1), of: id)
            }
    }

    /// Whether the source has given a reason for the failure of a topic.
    func explainsFailure(of mirror: MirrorTopic) -> Bool {
        guard self.source.metadata.topic(id: mirror.sourceID) != nil else { return true }
        guard mirror.cause == .missedTombstones else { return self.mayDiverge(mirror.sourceID) }
        return self.source.mayDeleteTombstones(of: TopicIDPartition(topicID: mirror.sourceID, partition: 0))
    }

    /// Whether the copy begins after its source because a leader there has missed a deletion.
    func explainsByMissedDeletion(_ difference: Difference) -> Bool {
        difference.cause == .earlierStart
            && self.source.missedDeletions.contains {
                ($0.topic, $0.partition) == (difference.topic, difference.partition)
            }
    }
}

extension BatchList {
    /// The producers of another cluster that have a transaction without a marker.
    var openForeignProducers: Set<ProducerID> { self.openProducers.filter { $0 >= .firstMirrored } }

    /// Whether a batch continues or ends a transaction that an earlier one has begun.
    fileprivate func isInOpenTransaction(_ batch: BatchDigest) -> Bool {
        let previous = self.batches.last { $0.endOffset <= batch.baseOffset && $0.producer == batch.producer }
        guard let previous else { return false }
        return batch.isTransactional && previous.isTransactional && !previous.isMarker
    }

    var openProducers: Set<ProducerID> { Set(self.openTransactions.keys) }
}
