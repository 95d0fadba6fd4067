import Core
import Log
import Replicas
import Replication
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Write and flush before acknowledgement")
struct FlushDurabilityTests {
    private static let folder = "/data/t-0"
    private static let time: Timestamp = 1_700_000_000_000
    private let now = Instant(nanoseconds: 0)
    private let fileSystem = SimulatedFileSystem()
    private let effects = RecordedEffects()

    private static var policy: TopicPolicy {
        var log = LogConfiguration()
        log.flushMessages = 1
        return TopicPolicy(
            log: log, replica: ReplicaPolicy(minInSyncReplicas: 1),
            validation: BatchValidator(rules: TopicRecordRules()))
    }

    private func open() throws -> PartitionLog {
        try PartitionLog.open(
            PartitionLog.Origin(
                folder: Self.folder, configuration: Self.policy.log, recoveryPoint: 0, logStartOffset: 0,
                isClean: false),
            cache: OpenFileCache(fileSystem: self.fileSystem, capacity: 8), now: Self.time)
    }

    /// The only in-sync replica of a partition whose topic has `flush.messages=1`, or whose log only defers its writes.
    private func leader(defersWrites: Bool = false) throws -> Partition {
        try self.fileSystem.createDirectory("/data")
        try self.fileSystem.createDirectory(Self.folder)
        try self.fileSystem.synchronizeDirectory("/")
        try self.fileSystem.synchronizeDirectory("/data")
        let log = try self.open()
        if defersWrites {
            log.configuration = LogConfiguration()
            log.configuration.segmentBytes = 200
            try log.deferChanges()
        }
        let partition = Partition(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 1)), partition: 0),
            topicPartition: TopicPartition(topic: "t", partition: 0), localID: 1, policy: Self.policy,
            highWatermark: 0, log: log, effectHandler: self.effects)
        let assignment = PartitionAssignment(
            leader: 1, leaderEpoch: 1, partitionEpoch: 1, replicas: [1], isr: [1])
        #expect(
            partition.apply(assignment, brokers: [BrokerStatus(id: 1, epoch: 10)], now: self.now) == .newEpoch)
        _ = self.effects.take()
        return partition
    }

    private static func batch() throws -> LeaderBatch {
        var builder = RecordBatchBuilder(RecordBatchBuilder.Options())
        builder.append(timestamp: Self.time, key: nil, value: ByteSlice(Array("value".utf8)))
        let bytes = try #require(try builder.finish(scratch: CompressionScratch()))
        let verdict = try BatchValidator(rules: TopicRecordRules())
            .validate(produced: bytes, version: 12, now: Self.time, scratch: CompressionScratch())
        guard case .append(let batch) = verdict else { throw RecordError(.invalidRecord, "rewritten") }
        let header = batch.patch(baseOffset: 0, leaderEpoch: 0).header(for: batch.batch)
        return LeaderBatch(header: header, records: batch.batch.records)
    }

    private func append(to partition: Partition, acks: Int16, waiter number: UInt64) throws -> AppendReply {
        let waiter = AppendWaiter(id: ProduceWaiterID(rawValue: number), deadline: .distantFuture)
        let reply = partition.append(
            try Self.batch(), requiredAcks: acks, waiter: acks == -1 ? waiter : nil, now: self.now, time: Self.time)
        if acks == 1, let end = reply.writes.unflushedEnd {
            partition.awaitFlush(waiter, requiredOffset: end, now: self.now)
        }
        return reply
    }

    private static func completions(_ numbers: UInt64...) -> SmallArray<ProduceCompletion> {
        SmallArray(numbers.map { ProduceCompletion(waiter: ProduceWaiterID(rawValue: $0), error: .noError) })
    }

    @Test("An append uses no file, and is acknowledged by its write")
    func acknowledgedByWrite() throws {
        let partition = try self.leader(defersWrites: true)
        let names = try self.fileSystem.list(Self.folder)
        for (number, acks) in [(1, -1), (2, 1), (3, -1)] as [(UInt64, Int16)] {
            #expect(try self.append(to: partition, acks: acks, waiter: number).error == .noError)
        }
        let early = self.effects.take()
        #expect(early.completedProduces == [] && early.highWatermark == nil)
        #expect(try self.fileSystem.list(Self.folder) == names)
        try partition.write(now: self.now)
        #expect(self.effects.take().completedProduces == Self.completions(2, 1, 3))
        self.fileSystem.restartAfterKill()
        #expect(try self.open().segmentBaseOffsets == [0, 2])
        #expect(try self.open().logEndOffset == 3)
    }

    @Test("Acknowledged records survive a kill at any time during the write", arguments: [Int16(-1), 1], 0..<30)
    func killDuringWrite(acks: Int16, operations: Int) throws {
        let partition = try self.leader(defersWrites: true)
        self.fileSystem.crash(afterOperations: operations)
        var accepted = 0
        for number in 1...6 as ClosedRange<UInt64> {
            if try self.append(to: partition, acks: acks, waiter: number).error == .noError { accepted += 1 }
            guard number % 2 == 0 else { continue }
            do {
                try partition.write(now: self.now)
            } catch {
                #expect(self.fileSystem.isCrashed)
            }
        }
        let answers = self.effects.take().completedProduces
        #expect(answers.count == accepted, "a failed write answers its producers too")
        self.fileSystem.restartAfterKill()
        #expect(try self.open().logEndOffset.rawValue >= answers.count { $0.error == .noError })
    }

    @Test("Nothing is acknowledged before the flush, and one flush acknowledges all earlier appends")
    func groupCommit() throws {
        let partition = try self.leader()
        let replies = [
            try self.append(to: partition, acks: -1, waiter: 1),
            try self.append(to: partition, acks: 1, waiter: 2),
            try self.append(to: partition, acks: -1, waiter: 3),
        ]
        #expect(replies.map(\.error) == [.noError, .noError, .noError])
        #expect(replies.map(\.writes.mustStartDueFlush) == [true, false, false], "one flush is asked for")
        let early = self.effects.take()
        #expect(early.completedProduces == [] && early.highWatermark == nil)
        #expect(try partition.performDueFlush(now: self.now) == false)
        let effects = self.effects.take()
        #expect(effects.completedProduces == Self.completions(2, 1, 3))
        #expect(effects.highWatermark == 3)
        #expect(try self.append(to: partition, acks: -1, waiter: 4).writes.mustStartDueFlush)
    }

    @Test(
        "Acknowledged records survive a power loss at any time during the flush",
        arguments: [Int16(-1), 1], 0..<8 as Range<UInt64>)
    func powerLoss(acks: Int16, seed: UInt64) throws {
        var operations = 0
        var acknowledgedOnce = false
        while true {
            let test = FlushDurabilityTests()
            let partition = try test.leader()
            var acknowledged = 0
            test.fileSystem.crash(afterOperations: operations)
            for number in 1...3 {
                _ = try test.append(to: partition, acks: acks, waiter: UInt64(number))
                do {
                    _ = try partition.performDueFlush(now: test.now)
                } catch {
                    #expect(test.fileSystem.isCrashed, "seed \(seed), operation \(operations): \(error)")
                }
                acknowledged += test.effects.take().completedProduces.filter { $0.error == .noError }.count
            }
            let isCrashed = test.fileSystem.isCrashed
            test.fileSystem.restartAfterPowerLoss(seed: seed &* 31 &+ UInt64(operations))
            if acknowledged > 0 { acknowledgedOnce = true }
            let log = try test.open()
            #expect(
                log.logEndOffset.rawValue >= Int64(acknowledged),
                "seed \(seed), operation \(operations): acknowledged \(acknowledged), kept \(log.logEndOffset)")
            if !isCrashed { break }
            operations += 1
        }
        #expect(acknowledgedOnce)
    }

    @Test(
        "After a kill, records in the page cache are flushed before they count as replicated",
        arguments: 0..<8 as Range<UInt64>)
    func killBeforePowerLoss(seed: UInt64) throws {
        let partition = try self.leader()
        for number in 1...3 {
            _ = try self.append(to: partition, acks: -1, waiter: UInt64(number))
        }
        self.fileSystem.restartAfterKill()
        #expect(try self.open().logEndOffset == 3)
        self.fileSystem.restartAfterPowerLoss(seed: seed)
        #expect(try self.open().logEndOffset == 3)
    }
}
