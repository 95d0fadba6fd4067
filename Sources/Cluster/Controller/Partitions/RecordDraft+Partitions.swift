import Core
import Messages
import Metadata

extension RecordDraft {
    /// A change of a partition in the current draft; nil if it does not exist.
    func change(
        of partition: TopicIDPartition, eligibility: LeaderEligibility, policy: PartitionPolicy
    ) -> PartitionChange? {
        guard let topic = self.image.topic(id: partition.topicID), let before = topic[partition.partition] else {
            return nil
        }
        var eligibility = eligibility
        if self.image.isCloudTopic(topic.name) {
            eligibility.excluded += before.replicas.filter { self.image.brokers[$0]?.hasObjectStore != true }
        }
        var change = PartitionChange(
            topic: partition.topicID, partition: partition.partition, before: before, eligibility: eligibility,
            minInsyncReplicas: policy.minInsyncReplicas(of: topic, in: self.image),
            isELREnabled: self.image.isELREnabled,
            preference: self.image.leaderPreference(ofTopic: topic.name))
        change.suspected = policy.suspected
        if policy.allowsUncleanElection(of: topic.name, in: self.image), !policy.awaitsReplica(of: before) {
            change.election = .unclean
        }
        return change
    }

    /// The brokers as registered in the draft.
    var eligibility: LeaderEligibility { LeaderEligibility(brokers: self.image.brokers) }

    /// Removes brokers from the ISR of partitions and elects leaders if necessary. Cloud partitions get new owners.
    ///
    /// - Parameters:
    ///   - partitions: the partitions to change.
    ///   - leaving: a broker that leaves all ISRs and cannot lead.
    ///   - joining: a broker that can lead although it is still fenced.
    ///   - crashed: a broker that may have lost unflushed records. It leaves ISR and ELR and cannot lead.
    mutating func updateLeadersAndISRs(
        of partitions: [TopicIDPartition], leaving: NodeID? = nil, joining: NodeID? = nil, crashed: NodeID? = nil,
        policy: PartitionPolicy
    ) {
        let gone = [leaving, crashed].compactMap { $0 }
        var eligibility = self.eligibility
        eligibility.excluded = gone
        eligibility.included = joining
        for partition in partitions {
            if self.replaceOwner(of: partition, eligibility: eligibility) { continue }
            guard var change = self.change(of: partition, eligibility: eligibility, policy: policy) else { continue }
            if let crashed { change.uncleanShutdownReplicas = [crashed] }
            change.targetISR = change.before.isr.filter { !gone.contains($0) }
            if let record = change.record() { self.append(.partitionChange(record)) }
        }
    }
}

extension MetadataImage {
    /// The matching partitions, sorted by topic id and index.
    func partitions(where matches: (PartitionState) -> Bool) -> [TopicIDPartition] {
        var found: [TopicIDPartition] = []
        self.topics.forEach { id, topic in
            for (index, state) in zip(topic.partitionIndexes, topic.partitions) where matches(state) {
                found.append(TopicIDPartition(topicID: id, partition: index))
            }
        }
        return found.sorted()
    }

    /// Whether the broker leads a partition.
    func hasLeaderships(_ broker: NodeID) -> Bool {
        !self.partitions { $0.leader == broker }.isEmpty
    }
}
