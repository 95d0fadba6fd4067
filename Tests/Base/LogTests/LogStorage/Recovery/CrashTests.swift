import Core
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

/// Runs a sequence of operations on a log, interrupts it at every disk operation, and checks the recovered log.
@Suite("A log after a crash")
struct CrashTests {
    enum Ending: Hashable, CaseIterable, Sendable {
        case kill, powerLoss

        /// - Parameter seed: chooses what a power loss keeps.
        func restart(_ fileSystem: SimulatedFileSystem, seed: UInt64) {
            switch self {
            case .kill: fileSystem.restartAfterKill()
            case .powerLoss: fileSystem.restartAfterPowerLoss(seed: seed)
            }
        }
    }

    /// The state of a sequence when it was interrupted.
    private struct Record {
        /// The content of the log before each truncation and at the end.
        var versions: [[BatchSummary]] = [[]]
        /// The records that were durable and not truncated.
        var durable: [BatchSummary] = []
        /// The number of batches whose writes were still queued after the last complete operation.
        var unwrittenCount = 0
        /// All appended records, for a restart without any loss.
        var appended: [BatchSummary] { self.versions[self.versions.count - 1] }

        mutating func append(_ batch: BatchSummary) {
            self.versions[self.versions.count - 1].append(batch)
        }

        mutating func truncate(to offset: Offset) {
            self.versions.append(self.appended.filter { $0.last < offset })
            self.durable.removeAll { $0.last >= offset }
        }
    }

    private static let partition = TopicPartition(topic: "t", partition: 0)

    private static func configuration() -> LogConfiguration {
        var configuration = LogConfiguration()
        configuration.segmentBytes = 700
        configuration.indexIntervalBytes = 100
        return configuration
    }

    private static func directory(_ fileSystem: SimulatedFileSystem) throws -> LogDirectory {
        try LogDirectory(path: "/data", cache: OpenFileCache(fileSystem: fileSystem, capacity: 4))
    }

    private static func open(_ directory: LogDirectory) throws -> PartitionLog {
        let folder = PartitionFolder(self.partition)
        let mark = try directory.cleanShutdownMark()
        try directory.removeCleanShutdownMark()
        try directory.createFolder(folder, topicID: TopicID(KafkaUUID(high: 1, low: 1)))
        return try directory.openLog(
            folder, configuration: self.configuration(),
            recoveryPoint: directory.offsets(.recoveryPoint)[self.partition] ?? 0,
            logStartOffset: directory.offsets(.logStart)[self.partition] ?? 0, isClean: mark != nil, seed: 0, now: 0)
    }

    /// Appends, rolls, flushes, writes checkpoints, truncates and shuts down. Throws when the disk interrupts it.
    private static func history(
        _ fileSystem: SimulatedFileSystem, isDeferred: Bool, random: inout SeededRandom, record: inout Record
    ) throws {
        let directory = try self.directory(fileSystem)
        var log = try self.open(directory)
        var epoch: LeaderEpoch = 0
        for _ in 0..<40 {
            if isDeferred, !log.changes.isDeferred { try log.deferChanges() }
            switch Int.random(in: 0..<20, using: &random) {
            case 0..<11:
                let count = Int.random(in: 1...4, using: &random)
                let end = log.logEndOffset
                // The effects of a failed call may be found, too.
                record.append(BatchSummary(base: end, last: end + Int64(count - 1), epoch: epoch))
                try log.append(count, valueSize: Int.random(in: 0...120, using: &random), epoch: epoch)
            case 11..<15:
                let flushed = record.appended
                try log.flush()
                log.noteWritten()
                record.durable = flushed
            case 15..<17:
                try directory.write([self.partition: log.recoveryPoint], .recoveryPoint)
            case 17:
                let offset = log.logEndOffset.rawValue / 2 + Int64.random(in: 0...3, using: &random)
                let bases = record.appended.map(\.base).filter { $0 >= Offset(offset) }
                guard let target = bases.first else { continue }
                // Like after a leader change, the records have a later epoch.
                epoch += 1
                record.truncate(to: target)
                if isDeferred {
                    try log.completeTruncation(log.prepareTruncation(.end(target)).perform())
                } else {
                    _ = try log.truncate(to: target)
                }
            case 18:
                epoch += 1
                try log.assignEpochAtEnd(epoch)
            default:
                let flushed = record.appended
                try log.close()
                record.durable = flushed
                try directory.write([self.partition: log.recoveryPoint], .recoveryPoint)
                try directory.write(CleanShutdownMark(brokerEpoch: 1))
                log = try self.open(directory)
                #expect(try log.everything() == flushed)
            }
            record.unwrittenCount = record.appended.filter { $0.base >= log.writtenEnd }.count
        }
    }

    private static func isPrefix(_ front: [BatchSummary], of whole: [BatchSummary]) -> Bool {
        front.count <= whole.count && Array(whole.prefix(front.count)) == front
    }

    @Test(
        "has all flushed records and a prefix of the others, and accepts appends", arguments: Ending.allCases,
        0..<scaled(1, thorough: 4) as Range<UInt64>)
    func everyOperation(ending: Ending, seed: UInt64) throws {
        try Self.interruptEverywhere(ending, seed: seed, isDeferred: false)
    }

    @Test(
        "has the same if its changes were deferred", arguments: Ending.allCases,
        0..<scaled(1, thorough: 4) as Range<UInt64>)
    func everyDeferredOperation(ending: Ending, seed: UInt64) throws {
        try Self.interruptEverywhere(ending, seed: seed, isDeferred: true)
    }

    private static func interruptEverywhere(_ ending: Ending, seed: UInt64, isDeferred: Bool) throws {
        var operations = 0
        while true {
            let fileSystem = SimulatedFileSystem()
            fileSystem.crash(afterOperations: operations)
            var random = SeededRandom(seed: seed)
            var record = Record()
            do {
                try Self.history(fileSystem, isDeferred: isDeferred, random: &random, record: &record)
            } catch {
                #expect(fileSystem.isCrashed, "seed \(seed), operation \(operations): \(error)")
            }
            let isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: seed &* 7919 &+ UInt64(operations))
            try Self.check(fileSystem, record, ending, "\(ending), seed \(seed), operation \(operations)")
            guard isCrashed else { break }
            operations += scaled(isDeferred ? 11 : 3, thorough: 1)
        }
        #expect(operations > 50, "the history of seed \(seed) is too short to be worth a test")
    }

    private static func check(
        _ fileSystem: SimulatedFileSystem, _ record: Record, _ ending: Ending, _ comment: Comment
    ) throws {
        let directory = try self.directory(fileSystem)
        let log = try self.open(directory)
        let found = try log.everything()
        #expect(self.isPrefix(record.durable, of: found), comment)
        #expect(record.versions.contains { self.isPrefix(found, of: $0) }, comment)
        #expect(log.logEndOffset == (found.last?.last ?? -1) + 1, comment)
        if ending == .kill {
            // Only queued appends and the last append may be missing, or whole segments of a truncation.
            #expect(found.count >= record.appended.count - record.unwrittenCount - 1, comment)
        }
        for (entry, next) in zip(log.epochs.entries, log.epochs.entries.dropFirst()) {
            #expect(
                found.filter { $0.base >= entry.startOffset && $0.base < next.startOffset }
                    .allSatisfy { $0.epoch == entry.epoch }, comment)
        }
        let epoch = (found.last?.epoch ?? 0) + 1
        let end = log.logEndOffset
        try log.append(2, epoch: epoch)
        try log.close()
        try directory.write([self.partition: log.recoveryPoint], .recoveryPoint)
        try directory.write(CleanShutdownMark(brokerEpoch: 1))
        fileSystem.restartAfterPowerLoss(seed: 1)
        let again = try self.open(self.directory(fileSystem))
        #expect(
            try again.everything() == found + [BatchSummary(base: end, last: end + 1, epoch: epoch)], comment)
        #expect(again.epochs.latest == epoch, comment)
    }

    @Test("a checkpoint has its old or new content after every crash", arguments: 0..<20 as Range<UInt64>)
    func checkpoint(seed: UInt64) throws {
        for operations in 0..<20 {
            let fileSystem = SimulatedFileSystem()
            try Self.directory(fileSystem).write([Self.partition: 1], .highWatermark)
            fileSystem.crash(afterOperations: operations)
            var isDone = false
            do {
                try Self.directory(fileSystem).write([Self.partition: 2], .highWatermark)
                isDone = true
            } catch {
                #expect(fileSystem.isCrashed)
            }
            fileSystem.restartAfterPowerLoss(seed: seed)
            let found = try Self.directory(fileSystem).offsets(.highWatermark)[Self.partition]
            #expect(found == 2 || !isDone && found == 1, "seed \(seed), operation \(operations)")
        }
    }

    @Test("a full disk fails an append, and after reopening the log continues after the last complete batch")
    func fullDisk() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try LogFixture(fileSystem)
        let log = try fixture.open()
        try log.append(3)
        let used = try fileSystem.volume(of: "/")
        fileSystem.limit(bytes: used.total - used.usable + 50)
        #expect(throws: LogError(.storage, "")) { try log.append(3) }
        #expect(log.logEndOffset == 3)
        fileSystem.limit(bytes: nil)
        #expect(throws: LogError(.unavailable, "")) { try log.append(1) }
        #expect(try log.everything() == [BatchSummary(base: 0, last: 2, epoch: 0)])
        let again = try fixture.open()
        try again.append(1)
        #expect(
            try again.everything() == [
                BatchSummary(base: 0, last: 2, epoch: 0), BatchSummary(base: 3, last: 3, epoch: 0),
            ])
    }

    @Test("a failed flush does not advance the recovery point, and the log rejects further changes")
    func failedFlush() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try LogFixture(fileSystem).open()
        try log.append(3)
        fileSystem.fail(.synchronize, errno: 5)
        #expect(throws: LogError(.storage, "")) { try log.flush() }
        #expect(log.recoveryPoint == 0)
        #expect(log.isFailed)
    }

    @Test("the segment that ends at the recovery point keeps its newest timestamp if its time index is shortened")
    func shortenedTimeIndex() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 2000
        let log = try fixture.open()
        // The newest record is far from the end, which every opening reads.
        while log.segmentCount == 1 { try log.append(timestamp: log.logEndOffset == 8 ? 9000 : 1000) }
        let path = fixture.path(0, .timeIndex)
        let entries = try #require(fileSystem.content(of: path))
        try fixture.cache.fileSystem.replaceContents(of: path, with: Array(entries.prefix(12)))
        let reopened = try fixture.open(recoveryPoint: log.segmentBaseOffsets[1])
        #expect(try reopened.lookup(notOlderThan: 5000).perform()?.offset == 8)
    }

    @Test("gaps that a follower has copied are kept, whatever the cleanup policy is now", arguments: [false, true])
    func compactionGaps(isCompacted: Bool) throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.cleanupPolicy = isCompacted ? .compact : .delete
        var log = try fixture.open()
        for base in [3, 4, 9] as [Offset] {
            _ = try log.appendAsFollower(ByteSlice(BatchMaker.bytes(BatchMaker.batch(), at: base, epoch: 0)), now: 0)
        }
        for _ in 0..<2 {
            log = try fixture.open()
            #expect(try log.everything().map(\.base) == [3, 4, 9])
        }
    }

    @Test("an epoch may have begun in a gap before its first batch, also after a recovery")
    func epochAfterGap() throws {
        let fixture = try LogFixture(SimulatedFileSystem())
        let log = try fixture.open()
        for (base, epoch) in [(3, 1), (4, 1), (9, 4)] as [(Offset, LeaderEpoch)] {
            let batch = BatchMaker.bytes(BatchMaker.batch(), at: base, epoch: epoch)
            _ = try log.appendAsFollower(ByteSlice(batch), now: 0)
        }
        let expected = [
            LeaderEpochCache.Entry(epoch: 1, startOffset: 0), LeaderEpochCache.Entry(epoch: 4, startOffset: 5),
        ]
        #expect(log.epochs.entries == expected)
        // A replica whose last record has epoch 0 truncates its log, because that record may not be committed.
        #expect(log.epochs.end(of: 0, logEndOffset: log.logEndOffset).endOffset == 0)
        try fixture.fileSystem.remove("\(fixture.folder)/leader-epoch-checkpoint")
        #expect(try fixture.open().epochs.entries == expected)
    }

    @Test("batches that cannot be from the leader of the fetch are ignored, with everything after them")
    func laterEpoch() throws {
        func batches(_ epochs: [LeaderEpoch], from base: Offset) -> ByteSlice {
            ByteSlice(
                epochs.enumerated().flatMap { index, epoch in
                    BatchMaker.bytes(BatchMaker.batch(), at: base + Int64(index), epoch: epoch)
                })
        }
        let log = try LogFixture(SimulatedFileSystem()).open()
        _ = try log.appendAsFollower(batches([3, 5, 6, 5], from: 0), leaderEpoch: 5, now: 0)
        #expect(log.logEndOffset == 2)
        _ = try log.appendAsFollower(batches([4], from: 2), leaderEpoch: 7, now: 0)
        #expect(log.logEndOffset == 2)
        _ = try log.appendAsFollower(batches([5, 7], from: 2), leaderEpoch: 7, now: 0)
        #expect(log.logEndOffset == 4)
    }

    @Test("copied gaps below the last flush are known after a power loss", arguments: 0..<40 as Range<UInt64>)
    func flushedGaps(seed: UInt64) throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try LogFixture(fileSystem)
        let log = try fixture.open()
        func copy(_ base: Offset) throws {
            _ = try log.appendAsFollower(ByteSlice(BatchMaker.bytes(BatchMaker.batch(), at: base, epoch: 0)), now: 0)
        }
        try copy(3)
        try copy(9)
        try log.flush()
        try copy(14)
        fileSystem.restartAfterPowerLoss(seed: seed)
        // The checkpoint with the recovery point was not written yet.
        #expect(try fixture.open().everything().map(\.base).starts(with: [3, 9]))
    }

    @Test("a batch that the disk stored at a wrong position ends the log, also in a compacted topic")
    func misdirectedWrite() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        // Gaps that were removed by a truncation do not count.
        _ = try log.appendAsFollower(ByteSlice(BatchMaker.bytes(BatchMaker.batch(), at: 9, epoch: 0)), now: 0)
        _ = try log.truncate(to: 0)
        for _ in 0..<3 { try log.append(1) }
        let path = "\(fixture.folder)/00000000000000000000.log"
        let stored = try #require(try fileSystem.contents(of: path, maxBytes: .max)).withUnsafeBytes { Array($0) }
        let size = stored.count / 3
        try fileSystem.replaceContents(of: path, with: Array(stored[..<size] + stored[(2 * size)...]))
        #expect(try fixture.open(recoveryPoint: 3).everything().map(\.base) == [0, 2])
        #expect(try fixture.open().everything().map(\.base) == [0])
    }

    @Test("a flush is ignored if the log was truncated meanwhile")
    func overtakenFlush() throws {
        let log = try LogFixture(SimulatedFileSystem()).open()
        for _ in 0..<4 { try log.append(1) }
        let ticket = try #require(try log.prepareFlush())
        _ = try log.truncate(to: 2)
        try log.append(5, epoch: 1)
        try ticket.perform()
        log.completeFlush(ticket)
        #expect(log.recoveryPoint == 0)
        try log.flush()
        #expect(log.recoveryPoint == 7)
    }

    @Test("a flush continues if segments were deleted meanwhile")
    func deletedMeanwhile() throws {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 300
        fixture.configuration.fileDeleteDelay = .zero
        let log = try fixture.open()
        for _ in 0..<9 { try log.append(1) }
        let ticket = try #require(try log.prepareFlush())
        try log.deleteSegments(2, now: 0)
        try #require(log.takeRemovableFiles(now: Instant(nanoseconds: 0))).perform()
        try ticket.perform()
        log.completeFlush(ticket)
        #expect(log.recoveryPoint == 9)
    }

    @Test("a corrupt byte truncates the log there, in segments that may be incomplete")
    func corruption() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        for _ in 0..<9 { try log.append(1) }
        #expect(log.segmentBaseOffsets == [0, 3, 6])
        try log.flush()
        fileSystem.corrupt("/data/topic-0/00000000000000000003.log", at: 150)
        let found = try fixture.open()
        #expect(try found.everything().map(\.base) == [0, 1, 2, 3])
        #expect(found.segmentBaseOffsets == [0, 3])
    }
}
