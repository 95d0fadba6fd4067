import Core
import Log
import Metadata
import Replicas
import Replication
import SimulatedStorage
import System
import Testing
import Wire

struct TableHoldTests {
    private let start = Instant(nanoseconds: 0)
    private let registry = ReplicaRegistry()
    private let partition: Partition

    /// Three expired segments of epoch 1, each with one record.
    init() throws {
        self.partition = try Partition.leader(on: SimulatedFileSystem(), time: 0)
        self.configure(hold: .seconds(100))
        self.registry.add(self.partition)
        for _ in 0..<3 { try self.append() }
    }

    private func configure(hold: Interval?, writers: TopicWriters = .clients) {
        var log = LogConfiguration()
        log.segmentBytes = 100
        log.retentionMilliseconds = writers == .clients ? 1 : -1
        let policy = TopicPolicy(
            log: log, replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()), writers: writers, tableHoldMax: hold)
        self.partition.policyChanged(policy, now: self.start)
    }

    private func append() throws {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: 1, key: nil, value: ByteSlice([1]))
        let bytes = try builder.finish(scratch: CompressionScratch())
        let view = try RecordBatchView(at: try #require(bytes))
        let reply = self.partition.append(
            LeaderBatch(header: view.header, records: view.records), requiredAcks: 1, waiter: nil, coordinator: nil,
            now: self.start, time: 1)
        #expect(reply.error == .noError)
    }

    private func commit(_ offset: Offset, epoch: LeaderEpoch = 1) {
        self.registry.noteTablePositions(
            [0: EpochEndOffset(leaderEpoch: epoch, endOffset: offset)], of: self.partition.id.topicID)
    }

    private func startAfterRetention() throws -> Offset {
        _ = try self.partition.retain(now: self.start, time: 1000)
        return self.partition.logStartOffset
    }

    @Test("Retention keeps everything without a position, stops at the position, and ignores a frozen table")
    func position() throws {
        var starts: [Offset] = [try self.startAfterRetention()]
        self.registry.remove(self.partition)
        self.commit(2)
        self.registry.add(self.partition)
        starts.append(try self.startAfterRetention())
        self.configure(hold: nil)
        starts.append(try self.startAfterRetention())
        #expect(starts == [0, 2, 3])
    }

    @Test("A position among lost records releases nothing, because the table may read the log again")
    func diverged() throws {
        let assignment = PartitionAssignment(leader: 1, leaderEpoch: 2, partitionEpoch: 2, replicas: [1], isr: [1])
        _ = self.partition.apply(assignment, brokers: [], now: self.start)
        for _ in 0..<2 { try self.append() }
        self.commit(5)
        var starts: [Offset] = [try self.startAfterRetention()]
        self.commit(4, epoch: 2)
        starts.append(try self.startAfterRetention())
        #expect(starts == [0, 4])
    }

    @Test("A position in an epoch that the log never had releases nothing")
    func missedEpoch() throws {
        self.commit(2, epoch: 2)
        var starts: [Offset] = [try self.startAfterRetention()]
        let assignment = PartitionAssignment(leader: 1, leaderEpoch: 3, partitionEpoch: 2, replicas: [1], isr: [1])
        _ = self.partition.apply(assignment, brokers: [], now: self.start)
        try self.append()
        starts.append(try self.startAfterRetention())
        #expect(starts == [0, 0])
    }

    @Test("Each record waits for the whole limit, whatever its timestamp, and is reported once")
    func limit() throws {
        self.commit(1)
        var released: [Range<Offset>?] = [self.partition.expireTableHold(now: self.start)]
        try self.append()
        for second in [99, 100, 198] as [Int64] {
            released.append(self.partition.expireTableHold(now: self.start + Interval.seconds(second)))
        }
        let overdue: Range<Offset> = 1..<3
        let expected: [Range<Offset>?] = [nil, nil, overdue, nil]
        #expect(released == expected)
        #expect(try self.startAfterRetention() == 3)
    }

    @Test("Old records wait for the whole limit again when the table's position is lost or goes back")
    func restart() throws {
        func expire(at second: Int64) -> Range<Offset>? {
            self.partition.expireTableHold(now: self.start + Interval.seconds(second))
        }
        self.commit(3)
        var released: [Range<Offset>?] = [expire(at: 0), expire(at: 100)]
        self.commit(5)
        var starts: [Offset] = [try self.startAfterRetention()]
        released += [expire(at: 101), expire(at: 200), expire(at: 201)]
        self.commit(0, epoch: .unknown)
        starts.append(try self.startAfterRetention())
        let overdue: Range<Offset> = 0..<3
        let expected: [Range<Offset>?] = [nil, nil, nil, nil, overdue]
        #expect(released == expected)
        #expect(starts == [0, 0])
    }

    @Test("Old records wait again for a rebuilt table, which has no position yet")
    func rebuild() throws {
        self.commit(3)
        for second in [0, 100] as [Int64] {
            _ = self.partition.expireTableHold(now: self.start + Interval.seconds(second))
        }
        self.registry.noteTablePositions([:], of: self.partition.id.topicID)
        #expect(try self.startAfterRetention() == 0)
    }

    @Test("DeleteRecords frees the disk without waiting for the table")
    func deletion() throws {
        _ = self.partition.deleteRecords(before: 2)
        let result = try self.partition.retain(now: self.start, time: 1000)
        #expect(result.deletedSegments == 2)
    }

    @Test("A mirror follows the start of its source as far as its table has come")
    func mirror() throws {
        self.configure(hold: .seconds(100), writers: .mirror)
        self.commit(1)
        self.partition.followSourceStart(2, in: 1)
        var starts: [Offset] = [self.partition.logStartOffset]
        self.commit(3)
        starts.append(try self.startAfterRetention())
        #expect(starts == [1, 2])
    }
}
