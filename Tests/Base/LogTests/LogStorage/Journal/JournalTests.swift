import Core
import Glibc
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

/// Durable logs in one log directory, committed as the writer of a disk does it.
private final class JournaledLogs {
    static let journal = "/data/apus-journal"
    static let now: Timestamp = 1_700_000_000_000

    let disk = SimulatedFileSystem()
    var configuration = LogConfiguration()
    var topicID = TopicID(KafkaUUID(high: 1, low: 1))
    private(set) var directory: LogDirectory?
    private(set) var logs: [PartitionLog] = []
    /// The checkpoints that are due and have not run.
    var checkpoints: [JournalCheckpoint] = []

    init(count: Int = 1, segmentBytes: Int = 1 << 30) throws {
        self.configuration.isDurable = true
        self.configuration.segmentBytes = segmentBytes
        try self.start(count: count)
    }

    static func folder(_ index: Int) -> PartitionFolder {
        PartitionFolder(TopicPartition(topic: "t", partition: PartitionIndex(Int32(index))))
    }

    func start(count: Int) throws {
        self.logs = []
        self.checkpoints = []
        self.directory = nil
        let directory = try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: self.disk, capacity: 8))
        self.directory = directory
        try directory.replayJournal()
        for index in 0..<count { self.logs.append(try self.open(index, in: directory)) }
    }

    func open(_ index: Int, in directory: LogDirectory) throws -> PartitionLog {
        let isNew = try directory.content(of: Self.folder(index)) == nil
        try directory.createFolder(Self.folder(index), topicID: self.topicID, durable: false)
        let log = try directory.openLog(
            Self.folder(index), configuration: self.configuration, recoveryPoint: 0, logStartOffset: 0, isClean: false,
            isNew: isNew, seed: 1, now: Self.now)
        try log.deferChanges()
        return log
    }

    /// Commits all logs in one round.
    func commit() throws {
        let commits = try self.logs.map { try #require(try $0.prepareCommit(journalingAs: self.topicID)) }
        for commit in commits { try commit.write() }
        for (log, commit) in zip(self.logs, commits) {
            if let checkpoint = try commit.finish() { self.checkpoints.append(checkpoint) }
            log.noteWritten()
            #expect(log.completeCommit(commit) == log.logEndOffset)
        }
    }

    /// Appends a batch to each log and commits them.
    func write(valueSize: Int = 20, epoch: LeaderEpoch = 0) throws {
        for log in self.logs { try log.append(valueSize: valueSize, epoch: epoch) }
        try self.commit()
    }

    func performCheckpoints() {
        while let checkpoint = self.checkpoints.popLast() { checkpoint.perform() }
    }

    func losePower(seed: UInt64) throws {
        self.disk.restartAfterPowerLoss(seed: seed, misdirecting: true)
        try self.start(count: self.logs.count)
    }
}

@Suite("The journal of a log directory")
struct JournalTests {
    /// What commits have promised about a log, and what may have happened to it since.
    private struct Promise {
        var batches: [BatchSummary] = []
        var startOffset: Offset = 0
        /// The batches that a completed truncation has removed.
        var removed: Set<BatchSummary> = []
    }

    /// Appends, rolls, truncates, deletes and checkpoints at random.
    private static func work(on world: JournaledLogs, seed: UInt64, promises: inout [Promise]) throws {
        var random = SeededRandom(seed: seed)
        var appended = promises.map(\.batches)
        var epoch: Int32 = 0
        for _ in 0..<90 {
            let index = Int.random(in: world.logs.indices, using: &random)
            let log = world.logs[index]
            switch Int.random(in: 0..<30, using: &random) {
            case 0, 1:
                let end = max(log.logStartOffset, log.logEndOffset - Int64.random(in: 1...3, using: &random))
                promises[index].batches.removeAll { $0.base >= end }
                try log.completeTruncation(log.prepareTruncation(.end(end)).perform())
                promises[index].removed.formUnion(appended[index].filter { $0.base >= end })
                appended[index].removeAll { $0.base >= end }
                epoch += 1
            case 2:
                let start = max(log.logStartOffset, log.logEndOffset - 2)
                promises[index].batches.removeAll { $0.base < start }
                appended[index].removeAll { $0.base < start }
                _ = try log.advanceLogStart(to: start)
                try log.deleteSegments(log.segmentCountBelowStart(highWatermark: start), now: JournaledLogs.now)
            case 3, 4: world.performCheckpoints()
            case let choice:
                let size = choice == 5 ? 140_000 : choice < 14 ? 9000 : 30
                let offset = try log.append(valueSize: size, epoch: LeaderEpoch(epoch)).previousEndOffset
                appended[index].append(BatchSummary(base: offset, last: offset, epoch: LeaderEpoch(epoch)))
            }
            guard Int.random(in: 0..<4, using: &random) > 0 else { continue }
            try world.commit()
            for (index, log) in world.logs.enumerated() {
                promises[index].batches = appended[index]
                promises[index].startOffset = log.logStartOffset
            }
        }
    }

    @Test(
        "What is committed survives a power loss at any point of the work, and another one during the replay",
        arguments: 1...scaled(2, thorough: 20) as ClosedRange<UInt64>)
    func powerLossAnywhere(seed: UInt64) throws {
        var operations = 0
        var isCrashed = true
        while isCrashed {
            let world = try JournaledLogs(count: 2, segmentBytes: 160_000)
            var promises = [Promise(), Promise()]
            world.disk.crash(afterOperations: operations)
            do {
                try Self.work(on: world, seed: seed, promises: &promises)
            } catch {
                try #require(world.disk.isCrashed, "seed \(seed), operation \(operations): \(error)")
            }
            isCrashed = world.disk.isCrashed
            world.disk.restartAfterPowerLoss(seed: seed &* 1000 &+ UInt64(operations), misdirecting: true)
            world.disk.crash(afterOperations: operations % 13)
            do {
                try world.start(count: 2)
            } catch {
                try #require(world.disk.isCrashed, "seed \(seed), operation \(operations): \(error)")
            }
            world.disk.restartAfterPowerLoss(seed: UInt64(operations), misdirecting: true)
            try world.start(count: 2)
            for (log, promise) in zip(world.logs, promises) {
                let found = Set(try log.everything())
                #expect(
                    found.isSuperset(of: promise.batches) && found.isDisjoint(with: promise.removed)
                        && log.logStartOffset >= promise.startOffset, "seed \(seed), operation \(operations)")
            }
            operations += scaled(5, thorough: 1)
        }
    }

    @Test("A round takes one write and one flush for the journal, however many logs it has")
    func oneFlush() throws {
        let world = try JournaledLogs(count: 7)
        for _ in 0..<2 { try world.write() }
        let before = world.disk.operationCount
        try world.write()
        #expect(world.disk.operationCount - before == 7 + 2)
    }

    @Test("A log that may not use the journal is durable without it", arguments: 0..<4 as Range<UInt64>)
    func withoutJournal(seed: UInt64) throws {
        let world = try JournaledLogs()
        world.logs[0].configuration.mayJournal = false
        for _ in 0..<3 { try world.write() }
        #expect(try world.disk.attributes("/data/apus-journal") == nil)
        try world.losePower(seed: seed)
        #expect(world.logs[0].logEndOffset == 3)
    }

    @Test("Batches that were written before their commit stay in memory for it", arguments: 0..<4 as Range<UInt64>)
    func heldUntilTaken(seed: UInt64) throws {
        let world = try JournaledLogs()
        try world.write()
        // Two small buffers and two blocks.
        for size in [30, 9000, 40_000, 60_000] {
            try world.logs[0].append(valueSize: size)
            try world.logs[0].changes.settle()
            world.logs[0].noteWritten()
        }
        #expect(!world.logs[0].needsOwnFlush)
        try world.commit()
        #expect(world.logs[0].keptByteCount == 0)
        try world.losePower(seed: seed)
        #expect(try world.logs[0].everything().count == 5)
    }

    @Test("A closed log gives the journal nothing, even if it is no longer durable")
    func closed() throws {
        let world = try JournaledLogs()
        let log = world.logs[0]
        try world.write()
        try log.append()
        try log.changes.settle()
        log.noteWritten()
        log.configuration.isDurable = false
        try log.close()
        #expect(try log.prepareCommit(journalingAs: world.topicID)?.usesJournal == false)
    }

    @Test("Direct writes between entries of the journal survive a power loss", arguments: 0..<8 as Range<UInt64>)
    func direct(seed: UInt64) throws {
        let world = try JournaledLogs()
        world.logs[0].hasReaders = false
        for size in [20, 20, 300_000, 20, 300_000, 20] { try world.write(valueSize: size) }
        #expect(world.disk.cachedByteCount(of: "t-0") < 20_000)
        // Any of the three parts of this write may be lost.
        try world.logs[0].append(valueSize: 300_000)
        try world.logs[0].changes.settle()
        try world.losePower(seed: seed)
        #expect(try world.logs[0].everything().count >= 6)
    }

    @Test("A large batch is written once", arguments: 0..<4 as Range<UInt64>)
    func bypass(seed: UInt64) throws {
        let world = try JournaledLogs()
        for _ in 0..<3 { try world.write(valueSize: 200_000) }
        #expect(try world.disk.attributes(JournaledLogs.journal) == nil)
        try world.losePower(seed: seed)
        #expect(world.logs[0].logEndOffset == 3)
    }

    @Test(
        "The files are used again and again, and their old entries are not replayed", arguments: 0..<4 as Range<UInt64>)
    func recycling(seed: UInt64) throws {
        let world = try JournaledLogs()
        for _ in 0..<100 {
            try world.write()
            world.performCheckpoints()
        }
        try world.logs[0].completeTruncation(world.logs[0].prepareTruncation(.end(1)).perform())
        for _ in 0..<70 {
            try world.write(epoch: 1)
            world.performCheckpoints()
        }
        let sizes = try world.disk.files(under: JournaledLogs.journal).map { try world.disk.attributes($0)?.size ?? 0 }
        #expect(sizes.count == 2 && sizes.allSatisfy { $0 <= 3 * world.disk.journalFileBytes })
        try world.losePower(seed: seed)
        #expect(try world.logs[0].everything().map(\.epoch) == [0] + Array(repeating: 1, count: 70))
    }

    @Test("While both files are full, logs flush their segments", arguments: 0..<4 as Range<UInt64>)
    func full(seed: UInt64) throws {
        let world = try JournaledLogs()
        for _ in 0..<100 { try world.write() }
        #expect(world.logs[0].needsOwnFlush)
        #expect(world.checkpoints.count == 4 && world.checkpoints.allSatisfy { $0 === world.checkpoints[0] })
        world.performCheckpoints()
        #expect(!world.logs[0].needsOwnFlush)
        try world.losePower(seed: seed)
        #expect(world.logs[0].logEndOffset == 100)
    }

    @Test("A damaged commit before a later one refuses the replay, and names the remedy")
    func damage() throws {
        let world = try JournaledLogs()
        for _ in 0..<4 { try world.write() }
        world.disk.corrupt("\(JournaledLogs.journal)/0", at: 2 * 4096 + 100)
        let error = #expect(throws: LogError.self) { try world.losePower(seed: 1) }
        #expect(
            error?.message
                == "cannot replay the journal: /data/apus-journal/0 is damaged at byte 8192. To start without its records, "
                + "move /data/apus-journal out of log.dirs; replicas on other brokers then restore them")
    }

    @Test("A file whose first blocks are damaged does not pass for an empty one")
    func damagedStart() throws {
        let world = try JournaledLogs()
        for _ in 0..<5 { try world.write() }
        for block in 0..<2 { world.disk.corrupt("\(JournaledLogs.journal)/0", at: block * 4096 + 100) }
        let error = #expect(throws: LogError.self) { try world.losePower(seed: 1) }
        #expect(error?.message.contains("apus-journal/0 is damaged at byte 0") == true)
    }

    @Test("A file that was cut short refuses the replay", arguments: [0, 100, 4096, 9000, 12288] as [Int64])
    func cutShort(size: Int64) throws {
        let world = try JournaledLogs()
        for _ in 0..<5 { try world.write() }
        let file = try world.disk.open("\(JournaledLogs.journal)/0", .readWrite)
        try file.truncate(to: size)
        try file.synchronize()
        let error = #expect(throws: LogError.self) { try world.losePower(seed: 1) }
        #expect(error?.message.contains("apus-journal/0 is cut short at byte \(size).") == true)
    }

    @Test("A journal that release 0.4.0 has run beside is not replayed, and the next one is")
    func overtaken() throws {
        let world = try JournaledLogs()
        for _ in 0..<4 { try world.write() }
        let segment = try world.disk.open("/data/t-0/00000000000000000000.log", .readWrite)
        try segment.truncate(to: 0)
        try segment.synchronize()
        try world.disk.replaceContents(of: "/data/log-incidents", with: Array("boot 7\nincident\n".utf8))
        try world.losePower(seed: 1)
        #expect(world.logs[0].logEndOffset == 0)
        #expect(try world.disk.contents(of: "/data/log-incidents", maxBytes: 99)?.array == Array("\nincident\n".utf8))
        for _ in 0..<4 { try world.write() }
        try world.losePower(seed: 1)
        #expect(world.logs[0].logEndOffset == 4)
    }

    @Test("A topic that is created again gets none of the old one's entries")
    func recreatedTopic() throws {
        let world = try JournaledLogs()
        for _ in 0..<4 { try world.write() }
        let directory = try #require(world.directory)
        world.logs[0].discardFiles()
        _ = try directory.rename(JournaledLogs.folder(0), to: .deleted, id: KafkaUUID(high: 5, low: 5))
        world.topicID = TopicID(KafkaUUID(high: 2, low: 2))
        let log = try world.open(0, in: directory)
        // With the same epoch, the old entries would continue this log.
        try log.append()
        try #require(try log.prepareCommit(journalingAs: world.topicID)).write()
        try world.losePower(seed: 1)
        #expect(world.logs[0].logEndOffset == 1)
    }

    @Test("An entry that is committed after a truncation has released its segment is not replayed")
    func lateEntry() throws {
        let world = try JournaledLogs()
        try world.write()
        let log = world.logs[0]
        try log.append()
        let commit = try #require(try log.prepareCommit(journalingAs: world.topicID))
        try log.completeTruncation(log.prepareTruncation(.end(1)).perform())
        try commit.write()
        _ = try commit.finish()
        #expect(log.completeCommit(commit) == nil)
        try world.losePower(seed: 1)
        #expect(world.logs[0].logEndOffset == 1)
    }

    @Test("After a failed flush, no commit succeeds")
    func failedFlush() throws {
        let world = try JournaledLogs()
        for _ in 0..<2 { try world.write() }
        world.disk.fail(.synchronize, errno: EIO)
        #expect(throws: FileSystemError.self) { try world.write() }
        world.disk.fail(.synchronize, errno: 0)
        let other = try world.open(1, in: try #require(world.directory))
        try other.append()
        try #require(try other.prepareCommit(journalingAs: world.topicID)).write()
        try other.append()
        let commit = try #require(try other.prepareCommit(journalingAs: world.topicID))
        #expect(throws: FileSystemError.self) { try commit.write() }
    }

    @Test(
        "Records that a killed process has only written are flushed by the next start",
        arguments: 0..<6 as Range<UInt64>)
    func killBeforePowerLoss(seed: UInt64) throws {
        let world = try JournaledLogs()
        try world.write()
        try world.logs[0].append()
        try world.logs[0].changes.settle()
        world.disk.restartAfterKill()
        try world.start(count: 1)
        try world.losePower(seed: seed)
        #expect(world.logs[0].logEndOffset == 2)
    }

    @Test("A clean shutdown leaves no journal")
    func cleanShutdown() throws {
        let world = try JournaledLogs()
        for _ in 0..<2 { try world.write() }
        #expect(try world.disk.attributes(JournaledLogs.journal) != nil)
        try world.logs[0].close()
        try world.directory?.write(CleanShutdownMark(brokerEpoch: 1))
        #expect(try world.disk.attributes(JournaledLogs.journal) == nil)
    }
}
