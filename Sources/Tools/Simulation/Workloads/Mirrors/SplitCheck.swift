import Core
import Metadata

/// Finds a transaction that a standby has committed in some of its partitions, and not in others.
///
/// It reports none that the manual admits: in a topic that is newer than the others, or in a partition whose leader has
/// changed since the end of its copy. The old leader of the source may have told an old end, and ours has lost its stage.
struct SplitCheck {
    private struct Identity: Hashable {
        let producer: ProducerID
        let epoch: ProducerEpoch
        let time: Timestamp
    }

    private let source: ClusterMemory
    private let standby: ClusterMemory
    /// The metadata of the source at the cutover.
    private let sourceImage: MetadataImage

    /// Call it when the link ends.
    init(source: ClusterMemory, standby: ClusterMemory) {
        self.source = source
        self.standby = standby
        self.sourceImage = source.metadata
    }

    /// Call it when the standby has committed all its records.
    ///
    /// - Parameter topics: those that have followed the source until the link has ended.
    func violation(among topics: [(topic: TopicImage, mirror: MirrorTopic)]) -> Violation? {
        guard !self.source.hasLostRecords(of: InternalTopic.transactions) else { return nil }
        var copied: [Identity: (id: TopicIDPartition, beganAt: Timestamp)] = [:]
        var missing: [(Identity, id: TopicIDPartition, beganAt: Timestamp)] = []
        for (topic, mirror) in topics where !self.source.hasLostRecords(of: topic.name) {
            let beganAt = mirror.beganAt ?? mirror.changedAt
            for index in topic.partitionIndexes {
                let id = TopicIDPartition(topicID: topic.id, partition: index)
                let sourceID = TopicIDPartition(topicID: mirror.sourceID, partition: index)
                let last = self.standby.committed[id]?.batches.last { self.original(of: $0, in: sourceID) != nil }
                guard let last else { continue }
                let hasSameLeaders =
                    last.epoch == topic[index]?.leaderEpoch
                    && self.original(of: last, in: sourceID)?.epoch == self.sourceImage.partition(sourceID)?.leaderEpoch
                for marker in self.commits(in: sourceID) {
                    let identity = Identity(
                        producer: marker.producer, epoch: marker.producerEpoch, time: marker.timestamp)
                    if marker.baseOffset < last.endOffset {
                        copied[identity] = (id, beganAt)
                    } else if hasSameLeaders, self.isObserved(marker.baseOffset, in: id) {
                        missing.append((identity, id, beganAt))
                    }
                }
            }
        }
        for (identity, id, beganAt) in missing {
            guard let other = copied[identity], other.id != id, beganAt <= other.beganAt else { continue }
            return Violation(
                .wholeCommits,
                "the commit of producer \(identity.producer) at \(identity.time) is in \(self.standby.name(other.id)), "
                    + "but not in \(self.standby.name(id))")
        }
        return nil
    }

    /// Nil for a batch that was written after the cutover.
    private func original(of batch: BatchDigest, in id: TopicIDPartition) -> BatchDigest? {
        guard let theirs = self.source.committed[id]?.batch(at: batch.baseOffset) else { return nil }
        return theirs.records == batch.records && theirs.timestamp == batch.timestamp ? theirs : nil
    }

    /// Records on a failing disk cannot be observed.
    private func isObserved(_ offset: Offset, in id: TopicIDPartition) -> Bool {
        offset >= self.standby.claimedEnd(id) || self.standby.committed[id]?.batch(at: offset) != nil
    }

    /// The markers that commit records.
    private func commits(in id: TopicIDPartition) -> [BatchDigest] {
        var open: Set<ProducerID> = []
        var commits: [BatchDigest] = []
        for batch in self.source.committed[id]?.batches ?? [] where batch.isTransactional {
            if !batch.isMarker {
                open.insert(batch.producer)
            } else if open.remove(batch.producer) != nil, !batch.isAbort {
                commits.append(batch)
            }
        }
        return commits
    }
}
