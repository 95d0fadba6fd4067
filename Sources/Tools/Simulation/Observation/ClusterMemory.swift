package import ControllerNode
package import Core
package import Metadata
package import Replicas

/// The observed state of a cluster: the committed metadata and records, and the state of each replica. Checks compare
/// new observations with it.
package final class ClusterMemory {
    /// The committed metadata.
    package internal(set) var metadata = MetadataImage() {
        didSet { for observer in self.metadataObservers { observer() } }
    }
    var metadataObservers: [() -> Void] = []
    package internal(set) var metadataLog = BatchList()
    /// The end of the committed metadata log in each quorum epoch, as known to the nodes of that epoch.
    private var metadataEnds: [LeaderEpoch: Offset] = [:]
    /// The committed records of each partition: everything that any leader has had below its high watermark.
    package internal(set) var committed: [TopicIDPartition: BatchList] = [:]
    /// The batches that owners of cloud partitions have put beyond the committed ones, by offset. That of the latest epoch
    /// counts.
    var uncommitted: [TopicIDPartition: [Offset: BatchDigest]] = [:]
    /// All committed records of the partitions that may be compacted.
    var keyed: [TopicIDPartition: KeyedLog] = [:]
    /// The same for the partitions with a table.
    var ledgers: [TopicIDPartition: RecordLedger] = [:]
    /// The topics whose tables are checked, also before they are switched on.
    var tableTopics: Set<String> = []
    /// The name of each topic, also after its deletion.
    var topicNames: [TopicID: String] = [:]
    /// The unclean elections and the cuts of each partition, in ascending order.
    var forks: [TopicIDPartition: [LogFork]] = [:]
    private var epochHistories: [TopicIDPartition: EpochHistory] = [:]
    /// The leader that has last raised `claimed`.
    var lastCommitters: [TopicIDPartition: PartitionFigures] = [:]
    /// The end of the current manifest of each partition.
    var storedEnds: [TopicIDPartition: Offset] = [:]
    /// The highest log start offset of the replicas whose records could not be observed.
    var unobservedStarts: [TopicIDPartition: Offset] = [:]
    /// The leaders that the controller has elected, by epoch.
    private var leaders: [TopicIDPartition: [LeaderEpoch: NodeID]] = [:]
    /// The highest high watermark of all leaders of a partition. Records below it may be unreadable because of a failed
    /// disk.
    package internal(set) var claimed: [TopicIDPartition: Offset] = [:]
    /// The highest log start offset of all leaders of a partition. The next leader may begin below it.
    private(set) var claimedStarts: [TopicIDPartition: Offset] = [:]
    /// The latest state of each replica.
    package internal(set) var replicas: [NodeID: [TopicIDPartition: PartitionFigures]] = [:]
    package internal(set) var quorum: [NodeID: QuorumFigures] = [:]
    /// The latest committed registration at the start of each node's process. Later ones belong to the current process.
    var registrationsAtStart: [NodeID: BrokerEpoch] = [:]
    /// The broker epoch that each node's process has received.
    var brokerEpochs: [NodeID: BrokerEpoch] = [:]
    /// The log of each replica.
    var logs: [NodeID: [TopicIDPartition: ObservedLog]] = [:]
    var quorumLogs: [NodeID: ObservedLog] = [:]

    package init() {}

    /// A node in quorum epoch `epoch` considers the metadata log committed up to `end`.
    package func noteMetadataCommitted(upTo end: Offset, in epoch: LeaderEpoch) {
        self.metadataEnds[epoch] = max(self.metadataEnds[epoch] ?? 0, end)
    }

    /// The end of the metadata log that was committed in earlier epochs. The leader of `epoch` must have all of it.
    /// There may already be later epochs that it does not know.
    package func metadataEnd(before epoch: LeaderEpoch) -> Offset {
        self.metadataEnds.filter { $0.key < epoch }.values.max() ?? 0
    }

    /// The end of the committed records of a partition.
    package func committedEnd(_ partition: TopicIDPartition) -> Offset { self.committed[partition]?.endOffset ?? 0 }

    /// The same, including records that could not be observed.
    func claimedEnd(_ partition: TopicIDPartition) -> Offset {
        max(self.committedEnd(partition), self.claimed[partition] ?? 0)
    }

    /// The highest high watermark of all leaders of a partition; 0 if the topic does not exist.
    func highWatermark(of partition: TopicPartition) -> Offset {
        self.id(of: partition).flatMap { self.claimed[$0] } ?? 0
    }

    /// Nil if the topic does not exist.
    func id(of partition: TopicPartition) -> TopicIDPartition? {
        self.metadata.topicIDs[partition.topic].map { TopicIDPartition(topicID: $0, partition: partition.partition) }
    }

    /// Whether the replicas of a partition may have compacted their logs. In most simulations, logs are too small for that.
    package func isCompacted(_ partition: TopicIDPartition) -> Bool {
        guard let name = self.metadata.topic(id: partition.topicID)?.name,
            let settings = self.metadata.configurations[.topic(name)]
        else { return false }
        return settings["cleanup.policy"] == "compact" && settings["internal.segment.bytes"] != nil
    }

    /// Whether the topic of a partition has `cleanup.policy=compact`.
    func mayCompact(_ partition: TopicIDPartition) -> Bool {
        guard let name = self.metadata.topic(id: partition.topicID)?.name else { return false }
        return self.metadata.configurations[.topic(name)]?["cleanup.policy"] == "compact"
    }

    func hasTable(_ partition: TopicIDPartition) -> Bool {
        self.topicNames[partition.topicID].map { self.tableTopics.contains($0) } ?? false
    }

    /// Whether the partition exists and belongs to a cloud topic.
    package func isCloud(_ partition: TopicIDPartition) -> Bool {
        self.metadata.topic(id: partition.topicID).map { self.metadata.isCloudTopic($0.name) } ?? false
    }

    /// Whether tombstones of a partition may be deleted soon. By default they stay for a day.
    func mayDeleteTombstones(of partition: TopicIDPartition) -> Bool {
        guard let name = self.metadata.topic(id: partition.topicID)?.name else { return true }
        return self.metadata.configurations[.topic(name)]?["delete.retention.ms"] != nil
    }

    /// The controller has elected a leader.
    package func noteLeader(of id: TopicIDPartition, _ state: PartitionState) {
        if state.hasLeader { self.leaders[id, default: [:]][state.leaderEpoch] = state.leader }
    }

    /// Records the high watermark and the start if the replica is leader or was leader during the event.
    package func claim(_ now: PartitionFigures, of node: NodeID, after was: PartitionFigures?) {
        guard let epoch = self.epochLed(by: node, now, since: was) else { return }
        var now = now
        if self.isCompacted(now.id) {
            now.epochs = self.epochHistories[now.id, default: EpochHistory()].correct(now.epochs)
        }
        if now.role == .leader { self.settleElections(by: now) }
        self.noteCommit(by: now, in: epoch)
        let end = min(now.highWatermark, self.keptEnd(of: now.id, after: epoch) ?? now.highWatermark)
        if end > self.claimed[now.id] ?? 0, end == now.highWatermark { self.lastCommitters[now.id] = now }
        self.claimed[now.id] = max(self.claimed[now.id] ?? 0, end)
        self.claimedStarts[now.id] = max(self.claimedStarts[now.id] ?? 0, now.logStartOffset)
    }

    /// The partitions whose leader has records that an earlier one has deleted, in any order.
    var missedDeletions: [TopicPartition] {
        let leaders: [PartitionFigures] = self.replicas.values.flatMap(\.values).filter { $0.role == .leader }
        return leaders.filter { $0.logStartOffset < self.claimedStarts[$0.id, default: 0] }.map(\.name)
    }

    /// The last epoch in which the replica was leader during the event; nil if it was not. Several metadata changes can be
    /// applied in one event: the replica may become leader, commit records and become follower again.
    private func epochLed(by node: NodeID, _ now: PartitionFigures, since was: PartitionFigures?) -> LeaderEpoch? {
        if now.role == .leader { return now.leaderEpoch }
        // The log of a cloud partition counts only after the takeover. So does the log of a tiered replica that was elected
        // uncleanly or has missed such an election. Until then, its high watermark may cover records that were given up.
        let isOutdated = self.metadata.needsObjectStore(topic: now.name.topic) && self.predatesElection(now, on: node)
        if self.isCloud(now.id) || isOutdated { return was?.role == .leader ? was?.leaderEpoch : nil }
        guard let leaders = self.leaders[now.id], was != nil || now.isLogFailed else { return nil }
        let since = was?.leaderEpoch ?? now.leaderEpoch
        return leaders.lazy.filter { $0.value == node && since <= $0.key && $0.key <= now.leaderEpoch }.map(\.key).max()
    }

    /// Whether the broker has registered since the start of its process, so that the committed ISR refers to this
    /// process.
    package func isRegistered(_ broker: NodeID) -> Bool {
        guard let registration = self.metadata.brokers[broker], self.quorum[broker] != nil else { return false }
        return registration.epoch > self.registrationsAtStart[broker] ?? .unknown
    }

    /// The name of an existing partition, for messages.
    package func name(_ partition: TopicIDPartition) -> String {
        self.metadata.topic(id: partition.topicID).map { "\($0.name)-\(partition.partition)" } ?? "\(partition)"
    }
}
