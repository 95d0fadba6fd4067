import Core
import Log
import Replicas
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Which reads of a file are checked")
struct FreshRecordsTests {
    private static let time: Timestamp = 1_700_000_000_000

    /// The only replica of a partition, to which one batch was appended at `time`.
    private func leader(valueSize: Int) throws -> Partition {
        let fileSystem = SimulatedFileSystem()
        try fileSystem.createDirectory("/t-0")
        let log = try PartitionLog.open(
            PartitionLog.Origin(
                folder: "/t-0", configuration: LogConfiguration(), recoveryPoint: 0, logStartOffset: 0, isClean: false),
            cache: OpenFileCache(fileSystem: fileSystem, capacity: 8), now: Self.time)
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: Self.time, key: nil, value: ByteSlice([UInt8](repeating: 7, count: valueSize)))
        let view = try RecordBatchView(at: try #require(try builder.finish(scratch: CompressionScratch())))
        _ = try log.appendAsLeader(
            [LeaderBatch(header: view.header, records: view.records)], leaderEpoch: 0, now: Self.time)
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
        let partition = Partition(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0),
            topicPartition: TopicPartition(topic: "t", partition: 0), localID: 1, policy: policy, highWatermark: 1,
            log: log, effectHandler: RecordedEffects())
        _ = partition.apply(
            PartitionAssignment(leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1], isr: [1]),
            brokers: [BrokerStatus(id: 1, epoch: 10)], now: Instant(nanoseconds: 0))
        return partition
    }

    @Test("A large batch is sent without a second pass only while it is fresh")
    func freshness() throws {
        func isChecked(valueSize: Int, at time: Timestamp?) throws -> Bool {
            let fetch = ConsumerFetch(
                fetchOffset: 0, currentLeaderEpoch: nil, lastFetchedEpoch: nil, isolation: .highWatermark,
                mayReadFollower: false)
            let budget = FetchBudget(bytesMax: 1 << 20, minOneBatch: true, time: time)
            var reply = try self.leader(valueSize: valueSize).fetch(fetch, budget: budget)
            reply.locateRecords()
            #expect(reply.byteCount > valueSize)
            return reply.records.isUnfinished
        }
        #expect(try !isChecked(valueSize: 100_000, at: Self.time + 1000))
        #expect(try isChecked(valueSize: 100_000, at: Self.time + 2000))
        #expect(try isChecked(valueSize: 100_000, at: nil))
        #expect(try isChecked(valueSize: 40_000, at: Self.time))
    }
}
