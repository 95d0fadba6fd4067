package import Core
package import Metadata

/// The transactions that a cut has opened again, and whose markers have not come from the source yet.
///
/// They have producer ids of this cluster. After a failover, the next commit of such a producer would commit them too.
package struct ReopenedTransactions: Sendable {
    /// The partitions in which any replica has one.
    package private(set) var partitions: Set<TopicIDPartition> = []
    /// The logs of their leaders, with only those producers.
    package private(set) var abortable: [TurningLog] = []
    /// Why the failover must wait, apart from `abortable`.
    package private(set) var obstacle: String?
    /// The topics that may have one unseen. An offline partition must not keep a whole site read-only in a disaster.
    package private(set) var omissions: [Omission] = []

    /// - Parameter known: the `partitions` of an earlier look, which stay until their aborts are committed.
    package init(in topics: [TopicImage], logs: [TopicIDPartition: [TurningLog]], known: Set<TopicIDPartition> = []) {
        for topic in topics {
            var silent: [PartitionIndex] = []
            for index in topic.partitionIndexes {
                let id = TopicIDPartition(topicID: topic.id, partition: index)
                let replicas: [TurningLog] = logs[id] ?? []
                let leader = topic.leaderLog(of: index, among: logs)
                let open: [ProducerID] = replicas.flatMap(\.openProducers)
                guard known.contains(id) || open.contains(where: { $0 < ProducerID.firstMirrored }) else {
                    if leader == nil { silent.append(index) }
                    continue
                }
                self.partitions.insert(id)
                guard var log = leader else {
                    self.obstacle = "the leader of \(topic.name)-\(index) does not answer"
                    continue
                }
                log.openProducers.removeAll { $0 >= ProducerID.firstMirrored }
                if !log.openProducers.isEmpty {
                    self.abortable.append(log)
                } else if log.highWatermark < log.endOffset {
                    self.obstacle = "the marker in \(topic.name)-\(index) is not replicated"
                }
            }
            guard let first = silent.first else { continue }
            let others = silent.count > 1 ? " and \(silent.count - 1) more" : ""
            let reason =
                "no leader answers for partition \(first)\(others), so a transaction from before a failback may be open "
                + "there; end it with 'apus transactions abort' before transactional producers write"
            self.omissions.append(Omission(.topic, topic.name, reason))
        }
    }
}

extension TopicImage {
    /// The log of a partition's current leader; nil if it has not answered.
    func leaderLog(of index: PartitionIndex, among logs: [TopicIDPartition: [TurningLog]]) -> TurningLog? {
        let replicas: [TurningLog] = logs[TopicIDPartition(topicID: self.id, partition: index)] ?? []
        return replicas.first { $0.isLeader && $0.leaderEpoch == self[index]?.leaderEpoch }
    }
}
