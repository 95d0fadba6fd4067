import Core
import Log
import Replicas
import Replication
import System
import Wire

extension Partition {
    /// An empty partition whose leader is broker 1. No follower has fetched yet.
    static func leader(
        on fileSystem: FileSystemPort, time: Timestamp, replicas: [NodeID] = [1], index: PartitionIndex = 0,
        writer: LogWriter? = nil
    ) throws -> Partition {
        try fileSystem.createDirectory("/data")
        try fileSystem.createDirectory("/data/t-\(index)")
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let log = try PartitionLog.open(
            PartitionLog.Origin(folder: "/data/t-\(index)", configuration: policy.log),
            cache: OpenFileCache(fileSystem: fileSystem, capacity: 8), now: time)
        if writer != nil { try log.deferChanges() }
        let partition = Partition(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: index),
            topicPartition: TopicPartition(topic: "t", partition: index), localID: 1, policy: policy, highWatermark: 0,
            log: log, effectHandler: RecordedEffects(writer: writer))
        let assignment = PartitionAssignment(
            leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: replicas, isr: replicas)
        _ = partition.apply(
            assignment, brokers: replicas.map { BrokerStatus(id: $0, epoch: 10) }, now: Instant(nanoseconds: 0))
        return partition
    }
}

extension Partition {
    /// Stores the log, as the writer of its disk would.
    func write(now: Instant) throws { try self.finish(self.beginCommit(mayJournal: true), now: now) }

    /// A consumer's fetch from the start of the log.
    func read(at time: Timestamp?) -> FetchReply {
        let fetch = ConsumerFetch(
            fetchOffset: 0, currentLeaderEpoch: nil, lastFetchedEpoch: nil, isolation: .highWatermark,
            mayReadFollower: false)
        return self.fetch(fetch, budget: FetchBudget(bytesMax: 1 << 20, minOneBatch: true, time: time))
    }
}
