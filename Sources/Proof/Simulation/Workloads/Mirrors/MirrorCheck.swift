import ApusCore
import ClusterMetadata
import KafkaPrimitives
import KafkaRecords
import MirrorMetadata
import Mirroring

/// Compares what a standby commits with what its source has committed.
final class MirrorCheck: Check {
    private let source: ClusterMemory
    /// The end of the last batch of each partition that came from the source.
    private var copiedEnds: [TopicIDPartition: Offset] = [:]

    init(source: ClusterWatch) { self.source = source.memory }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .committed(let id, let from, _) = observation, let ours = memory.committed[id],
            let name = memory.metadata.topic(id: id.topicID)?.name,
            let mirror = MirrorTopic(of: name, in: memory.metadata), mirror.state != .promoted,
            let link = MirrorLink.named(mirror.link, in: memory.metadata)
        else { return }
        let sourceID = TopicIDPartition(topicID: mirror.sourceID, partition: id.partition)
        guard let theirs = self.source.committed[sourceID] else { return }
        let isCompacted = self.source.mayCompact(sourceID)
        let mayHaveGaps = isCompacted || name == "expiring"
        for batch in ours.batches[ours.index(after: from)...] where batch.size > RecordBatchHeader.size {
            let original = theirs.batch(at: batch.baseOffset)
            let isSame = original.map {
                $0.endOffset == batch.endOffset && $0.isAbort == batch.isAbort
                    && link.producerID(of: $0.producer) == batch.producer
                    && (isCompacted || $0.records == batch.records && $0.timestamp == batch.timestamp)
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
            guard mayHaveGaps || before == batch.baseOffset else {
                throw Violation(.sameCopy, "\(memory.name(id)) lacks offsets \(before)..<\(batch.baseOffset)")
            }
        }
    }

    /// Whether a topic of the source is deleted, or has lost committed records.
    func hasLostRecords(_ topic: TopicID) -> Bool {
        self.source.metadata.topic(id: topic).map { self.source.hasLostRecords(of: $0.name) } ?? true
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
        let first = TopicIDPartition(topicID: mirror.sourceID, partition: 0)
        return self.hasLostRecords(mirror.sourceID)
            || mirror.cause == .missedTombstones && self.source.mayDeleteTombstones(of: first)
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
    var openForeignProducers: Set<ProducerID> {
        self.batches.reduce(into: []) { open, batch in
            guard batch.isTransactional, batch.producer >= .firstMirrored else { return }
            if batch.isMarker { open.remove(batch.producer) } else { open.insert(batch.producer) }
        }
    }
}
