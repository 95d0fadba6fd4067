import Core
import Glibc
import Log
import Metadata
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@testable import Replicas

struct TurningPartitionTests {
    private let now = Instant(nanoseconds: 0)

    /// Appends a transactional record of producer 5, or its commit marker if `sequence` is nil.
    @discardableResult
    private func append(_ sequence: SequenceNumber?, to partition: Partition) throws -> ErrorCode {
        var options = RecordBatchBuilder.Options()
        options.producerID = 5
        options.producerEpoch = 0
        options.baseSequence = sequence ?? SequenceNumber.none
        options.isTransactional = true
        options.isControl = sequence == nil
        var builder = RecordBatchBuilder(options)
        if options.isControl {
            builder.append(control: .commit, value: EndTransactionMarker(coordinatorEpoch: 0).encoded, timestamp: 0)
        } else {
            builder.append(timestamp: 0, key: nil, value: ByteSlice([1]))
        }
        let bytes = try builder.finish(scratch: CompressionScratch())
        let view = try RecordBatchView(at: try #require(bytes))
        return partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil,
            coordinator: options.isControl ? CoordinatorAppend(leaderEpoch: nil) : nil, now: self.now, time: 0
        ).error
    }

    private func set(_ writers: TopicWriters, of partition: Partition) {
        let policy = TopicPolicy(
            log: LogConfiguration(), replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()), verifiesTransactions: false, writers: writers)
        partition.policyChanged(policy, now: self.now)
    }

    @Test("A stopping log answers retries, and grows only by the marker of an open transaction")
    func stopping() throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0)
        self.set(.clients, of: partition)
        try self.append(0, to: partition)
        self.set(.coordinators, of: partition)
        let sequences: [SequenceNumber?] = [0, 1, nil, nil]
        let answers: [ErrorCode] = try sequences.map { try self.append($0, to: partition) }
        #expect(answers == [.noError, .policyViolation, .noError, .noError])
        let log = try #require(partition.turningLog)
        #expect(log.endOffset == 2)
        #expect(log.isStopped && log.openProducers.isEmpty)
    }

    @Test("A leader is not stopped before its followers have fetched, even if its high watermark is at its end")
    func silentFollower() throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0, replicas: [1, 2])
        self.set(.coordinators, of: partition)
        let log = try #require(partition.turningLog)
        #expect(log.highWatermark == log.endOffset)
        #expect(!log.isStopped)
    }

    @Test("The expired producers of a mirror do not count for the limits", arguments: [false, true])
    func expiredProducers(isMirror: Bool) throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0)
        self.set(.clients, of: partition)
        for sequence in [0, nil] as [SequenceNumber?] { try self.append(sequence, to: partition) }
        if isMirror { self.set(.mirror, of: partition) }
        partition.expireProducers(now: 1_700_000_000_000)
        let expected: Int = isMirror ? 0 : 1
        #expect(partition.producerCount == expected)
    }

    @Test("A mirror's log start reaches that of its source in the step that commits the records")
    func sourceStart() throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0, replicas: [1, 2])
        self.set(.clients, of: partition)
        for sequence in [0, 1] as [SequenceNumber?] { try self.append(sequence, to: partition) }
        self.set(.mirror, of: partition)
        partition.followSourceStart(1, in: 1)
        #expect(partition.turningLog?.startOffset == 0)
        let fetch = FollowerFetch(
            replicaID: 2, brokerEpoch: 10, fetchOffset: 2, logStartOffset: 0, currentLeaderEpoch: 1,
            lastFetchedEpoch: 1)
        let reply = partition.fetch(fetch, budget: FetchBudget(bytesMax: 0, minOneBatch: false), now: self.now)
        #expect(reply.highWatermark == 2)
        #expect(reply.logStartOffset == 1)
    }

    @Test("Without file descriptors a cut leaves the log whole and without a role, and succeeds later")
    func retry() throws {
        let disk = SimulatedFileSystem()
        let partition = try Partition.leader(on: disk, time: 0)
        self.set(.clients, of: partition)
        for sequence in [0, 1] as [SequenceNumber?] { try self.append(sequence, to: partition) }
        var cut = LogCut(partition: 0, offset: 1)
        cut.leaderEpoch = 2
        disk.fail(.open, errno: EMFILE)
        #expect(throws: LogError.self) { _ = try partition.perform(cut) }
        #expect(partition.turningLog?.endOffset == 2)
        #expect(partition.turningLog?.isLeader == false)
        disk.fail(.open, errno: 0)
        _ = try partition.perform(cut)
        #expect(partition.turningLog?.endOffset == 1)
    }

    @Test("A cut sets committed records aside, reopens their transaction, and spares the records of its own epoch")
    func cut() throws {
        let disk = SimulatedFileSystem()
        let partition = try Partition.leader(on: disk, time: 0)
        self.set(.clients, of: partition)
        for sequence in [0, 1, nil] as [SequenceNumber?] { try self.append(sequence, to: partition) }
        var cut = LogCut(partition: 0, offset: 1)
        cut.leaderEpoch = 2
        _ = try partition.perform(cut)
        let expected = TurningLog(
            id: partition.id, broker: 1, isLeader: false, leaderEpoch: 1, isStopped: false, startOffset: 0,
            highWatermark: 1, endOffset: 1, openProducers: [5], cutFloor: 0)
        #expect(partition.turningLog == expected)
        let isKept = disk.files(under: "/").contains { $0.hasSuffix(".tail_1_2_3_1.set-aside") }
        #expect(isKept)
        let assignment = PartitionAssignment(leader: 1, leaderEpoch: 2, partitionEpoch: 2, replicas: [1], isr: [1])
        _ = partition.apply(assignment, brokers: [], now: self.now)
        try self.append(nil, to: partition)
        _ = try partition.perform(cut)
        #expect(partition.turningLog?.endOffset == 2)
    }
}
