import Core
import Log
import Metadata
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@testable import Broker
@testable import Replicas

private final class IgnoredEffects: ReplicaEffectHandler {
    func execute(_ effects: borrowing ReplicaEffects, of partition: Partition) {}
}

@Suite("Transactional offset commits")
struct GroupOffsetsInTransactionsTests {
    private static let producer = TransactionalProducer(id: 7, epoch: 0)
    private static let time: Timestamp = 1_700_000_000_000
    private let now = Instant(nanoseconds: 0)

    private func leader(verifiesTransactions: Bool = true) throws -> Partition {
        let fileSystem = SimulatedFileSystem()
        try fileSystem.createDirectory("/data")
        try fileSystem.createDirectory("/data/o-0")
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()), verifiesTransactions: verifiesTransactions)
        let log = try PartitionLog.open(
            PartitionLog.Origin(folder: "/data/o-0", configuration: policy.log),
            cache: OpenFileCache(fileSystem: fileSystem, capacity: 8), now: Self.time)
        let partition = Partition(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0),
            topicPartition: TopicPartition(topic: "o", partition: 0), localID: 1, policy: policy, highWatermark: 0,
            log: log, effectHandler: IgnoredEffects())
        let assignment = PartitionAssignment(leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1], isr: [1])
        _ = partition.apply(assignment, brokers: [BrokerStatus(id: 1, epoch: 10)], now: self.now)
        return partition
    }

    private func append(_ batch: LeaderBatch, to partition: Partition) -> ErrorCode {
        return partition.append(
            batch, requiredAcks: -1, waiter: nil, coordinator: CoordinatorAppend(leaderEpoch: 1), now: self.now,
            time: Self.time
        ).error
    }

    private static func offsets() throws -> LeaderBatch {
        var options = RecordBatchBuilder.Options()
        options.producerID = self.producer.id
        options.producerEpoch = self.producer.epoch
        options.baseSequence = 0
        options.isTransactional = true
        var builder = RecordBatchBuilder(options)
        builder.append(timestamp: self.time, key: ByteSlice([1]), value: ByteSlice([2]))
        let bytes = try #require(try builder.finish(scratch: CompressionScratch()))
        let view = try RecordBatchView(at: bytes)
        return LeaderBatch(header: view.header, records: view.records)
    }

    @Test(
        "transaction.partition.verification.enable=false turns off the verification, but not the addition of partitions"
    )
    func withoutVerification() throws {
        let partition = try self.leader(verifiesTransactions: false)
        #expect(partition.transactionGuard(for: Self.producer, isAddition: false) == nil)
        #expect(partition.transactionGuard(for: Self.producer, isAddition: true) != nil)
    }

    @Test("late offsets do not open another transaction")
    func lateOffsets() throws {
        let partition = try self.leader()
        let token = try #require(partition.transactionGuard(for: Self.producer, isAddition: false))
        #expect(self.append(try Self.offsets(), to: partition) == .noError)
        partition.release(token)
        // A transaction that is already open here needs no verification.
        #expect(partition.transactionGuard(for: Self.producer, isAddition: false) == nil)
        #expect(self.append(try Self.offsets(), to: partition) == .noError)
        let marker = TransactionMarker(
            producer: Self.producer, isCommit: false, coordinatorEpoch: 0, transactionVersion: 0)
        #expect(self.append(try marker.batch(at: Self.time, scratch: CompressionScratch()), to: partition) == .noError)
        #expect(self.append(try Self.offsets(), to: partition) == .invalidTxnState)
        #expect(partition.withState { $0.lastStableOffset } == 3)
    }
}
