import Core
import Log
import Metadata
import Replicas
import Replication
import SimulatedStorage
import TestSupport
import Testing
import Wire

struct FingerprintTests {
    private let now = Instant(nanoseconds: 0)
    private let producer = TransactionalProducer(id: 5, epoch: 0)

    private func append(_ bytes: ByteSlice, to partition: Partition) throws {
        let view = try RecordBatchView(at: bytes)
        let reply = partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil,
            coordinator: view.header.isControl ? CoordinatorAppend(leaderEpoch: nil) : nil, now: self.now, time: 0)
        try #require(reply.error == .noError)
    }

    // The marker has the coordinator epoch 1, so the coordinator of epoch 0 is deposed.
    @Test("no coordinator counts a transaction as ended before its marker is replicated", arguments: [0, 1] as [Int32])
    func unreplicatedMarker(coordinatorEpoch: Int32) throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0, replicas: [1, 2])
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()), verifiesTransactions: false, writers: .clients)
        partition.policyChanged(policy, now: self.now)
        #expect(partition.fingerprint(of: self.producer, coordinatorEpoch: coordinatorEpoch) == 0)
        try self.append(StoredBatches.records(at: 0, [(1, 1)], transactionOf: self.producer.id), to: partition)
        try self.append(StoredBatches.marker(at: 1, of: self.producer.id, .commit), to: partition)
        #expect(partition.fingerprint(of: self.producer, coordinatorEpoch: coordinatorEpoch) == nil)
    }
}
