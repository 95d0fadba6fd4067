import Core
import Metadata

/// What the replicas of partitions without a leader have stated about their logs. Not replicated.
///
/// An answer holds for one leader epoch and one process of its broker, because a restart may lose records.
struct ReplicaAnswers: Sendable {
    private var slots: [TopicID: [PartitionIndex: [NodeID: Slot]]] = [:]
    /// Since when an election has been possible without a break, if it has waited for a starting replica.
    private var pauses: [TopicIDPartition: Instant] = [:]
    /// Whether a partition with several replicas may have no leader.
    var hasLeaderless = false

    private struct Slot {
        var leaderEpoch: LeaderEpoch
        var brokerEpoch: BrokerEpoch
        var content: Content
    }

    private enum Content {
        case awaited(until: Instant)
        case answered(ReplicaLog)
    }

    /// How long an election waits for a live replica. Kafka's brokers and earlier releases never answer.
    static let patience = Interval.seconds(5)

    /// A broker that takes longer to start may never serve.
    private static let pauseMax = Interval.seconds(300)

    /// Ignores the answer unless the partition is still without a leader in that epoch.
    mutating func take(
        _ log: ReplicaLog, of partition: TopicIDPartition, in leaderEpoch: LeaderEpoch, from broker: BrokerRegistration,
        _ image: MetadataImage
    ) {
        guard let state = image.partition(partition), !state.hasLeader, state.leaderEpoch == leaderEpoch,
            state.replicas.contains(broker.id)
        else { return }
        self.slots[partition.topicID, default: [:]][partition.partition, default: [:]][broker.id] = Slot(
            leaderEpoch: leaderEpoch, brokerEpoch: broker.epoch, content: .answered(log.cut(after: leaderEpoch)))
    }

    func log(of replica: NodeID, _ partition: TopicIDPartition, _ image: MetadataImage) -> ReplicaLog? {
        if case .answered(let log) = self.content(of: replica, partition, image) { log } else { nil }
    }

    /// The time until which an election waits for answers of `replicas`; nil if it need not wait. The time of a replica
    /// begins with the first call that names it.
    mutating func deadline(for replicas: [NodeID], _ partition: TopicIDPartition, _ image: MetadataImage, now: Instant)
        -> Instant?
    {
        var latest = now
        for replica in replicas {
            switch self.content(of: replica, partition, image) {
            case .answered: continue
            case .awaited(let deadline): latest = max(latest, deadline)
            case nil:
                latest = now + Self.patience
                self.slots[partition.topicID, default: [:]][partition.partition, default: [:]][replica] = Slot(
                    leaderEpoch: image.partition(partition)?.leaderEpoch ?? .unknown,
                    brokerEpoch: image.brokers[replica]?.epoch ?? .unknown,
                    content: .awaited(until: latest))
            }
        }
        return latest > now ? latest : nil
    }

    /// Whether an election that is possible now should still wait for a starting replica.
    mutating func pause(_ partition: TopicIDPartition, now: Instant) -> Bool {
        let start = self.pauses[partition] ?? now
        self.pauses[partition] = start
        return now < start + Self.pauseMax
    }

    mutating func endPause(_ partition: TopicIDPartition) { self.pauses[partition] = nil }

    mutating func forget(_ partition: TopicIDPartition) {
        self.endPause(partition)
        guard self.slots[partition.topicID]?.removeValue(forKey: partition.partition) != nil else { return }
        if self.slots[partition.topicID]?.isEmpty == true { self.slots[partition.topicID] = nil }
    }

    mutating func forget(_ topic: TopicID) {
        self.slots[topic] = nil
        self.pauses = self.pauses.filter { $0.key.topicID != topic }
    }

    private func content(of replica: NodeID, _ partition: TopicIDPartition, _ image: MetadataImage) -> Content? {
        guard let slot = self.slots[partition.topicID]?[partition.partition]?[replica],
            slot.leaderEpoch == image.partition(partition)?.leaderEpoch,
            slot.brokerEpoch == image.brokers[replica]?.epoch
        else { return nil }
        return slot.content
    }
}
