import Core
import Log
import SimulatedStorage
import System
import TestSupport
import Testing
import Wire

/// Consumers trust the transaction index: a missing entry shows them aborted records, and an extra one hides committed ones.
@Suite("The aborted transactions of a log after a crash")
struct AbortCrashTests {
    private static let indexPath = "/data/topic-0/\(SegmentFileName.name(0, .transactionIndex))"

    /// A segment holds two transactions.
    private static func fixture(_ fileSystem: SimulatedFileSystem) throws -> LogFixture {
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 350
        return fixture
    }

    /// Appends a record and its marker.
    private static func transact(commit: Bool, in log: PartitionLog, epoch: LeaderEpoch = 0) throws {
        let next = log.producerStates[7].map { $0.lastSequence.advanced(by: 1) } ?? 0
        let batch = BatchMaker.batch(producerID: 7, producerEpoch: 0, baseSequence: next, isTransactional: true)
        let marker = BatchMaker.marker(commit: commit, producerID: 7, producerEpoch: 0)
        _ = try log.appendAsLeader(batch, leaderEpoch: epoch, now: 0)
        _ = try log.appendAsLeader(marker, leaderEpoch: epoch, origin: .coordinator, now: 0)
    }

    private static func listedAborts(in log: PartitionLog) -> [Offset] {
        log.abortedTransactions(from: 0, to: log.logEndOffset).map(\.lastOffset)
    }

    /// Ends transactions, flushes and truncates until the disk ends it.
    ///
    /// - Parameter aborts: the offsets of the abort markers by leader epoch, which rises with each truncation.
    private static func history(
        _ fixture: LogFixture, random: inout SeededRandom, recoveryPoint: inout Offset, aborts: inout [Set<Offset>]
    ) throws {
        let log = try fixture.open()
        for _ in 0..<30 {
            switch Int.random(in: 0..<8, using: &random) {
            case 0..<5:
                let commit = Int.random(in: 0..<3, using: &random) > 0
                if !commit { aborts[aborts.count - 1].insert(log.logEndOffset + 1) }
                try self.transact(commit: commit, in: log, epoch: LeaderEpoch(Int32(aborts.count - 1)))
            case 5..<7:
                try log.flush()
                recoveryPoint = log.recoveryPoint
            default:
                aborts.append([])
                _ = try log.truncate(to: max(0, log.logEndOffset - 2 * Int64.random(in: 1...2, using: &random)))
            }
        }
    }

    @Test(
        "are those of the markers that are found", arguments: CrashTests.Ending.allCases,
        0..<scaled(2, thorough: 8) as Range<UInt64>)
    func everyOperation(ending: CrashTests.Ending, seed: UInt64) throws {
        var (operations, isCrashed) = (0, true)
        while isCrashed {
            let fileSystem = SimulatedFileSystem()
            let fixture = try Self.fixture(fileSystem)
            fileSystem.crash(afterOperations: operations)
            var random = SeededRandom(seed: seed)
            var recoveryPoint: Offset = 0
            var aborts: [Set<Offset>] = [[]]
            do {
                try Self.history(fixture, random: &random, recoveryPoint: &recoveryPoint, aborts: &aborts)
            } catch {
                #expect(fileSystem.isCrashed, "seed \(seed), operation \(operations): \(error)")
            }
            isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: seed &* 7919 &+ UInt64(operations))
            let log = try Self.fixture(fileSystem).open(recoveryPoint: recoveryPoint)
            let found = try log.everything().filter { aborts[Int($0.epoch.rawValue)].contains($0.base) }.map(\.base)
            #expect(Self.listedAborts(in: log) == found, "\(ending), seed \(seed), operation \(operations)")
            operations += scaled(7, thorough: 1)
        }
        #expect(operations > 50, "the history of seed \(seed) is too short to be worth a test")
    }

    @Test("are gone from the disk once a truncation has removed them", arguments: 0..<16 as Range<UInt64>)
    func truncatedAbort(seed: UInt64) throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.fixture(fileSystem).open()
        try Self.transact(commit: false, in: log)
        try log.flush()
        #expect(try log.truncate(to: 0))
        #expect(fileSystem.content(of: Self.indexPath) == nil)
        fileSystem.restartAfterPowerLoss(seed: seed)
        #expect(fileSystem.content(of: Self.indexPath) ?? [] == [])
    }

    /// The index file stays, so no flush of its folder makes the removal durable.
    @Test("are gone from the disk also if earlier ones remain", arguments: 0..<16 as Range<UInt64>)
    func truncatedLastAbort(seed: UInt64) throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.fixture(fileSystem).open()
        try Self.transact(commit: false, in: log)
        let first = try #require(fileSystem.content(of: Self.indexPath))
        try Self.transact(commit: false, in: log)
        try log.flush()
        #expect(try log.truncate(to: 2))
        fileSystem.restartAfterPowerLoss(seed: seed)
        #expect(fileSystem.content(of: Self.indexPath) == first)
    }

    @Test("are kept if their rebuilt segment is rolled at the recovery point")
    func rolledAfterRebuilding() throws {
        for seed in 0..<200 as Range<UInt64> {
            let fileSystem = SimulatedFileSystem()
            var log = try Self.fixture(fileSystem).open()
            // Only the first flush lists the index, so its line is outdated.
            for _ in 0..<2 {
                try Self.transact(commit: false, in: log)
                try log.flush()
            }
            fileSystem.restartAfterKill()
            log = try Self.fixture(fileSystem).open(recoveryPoint: 4)
            try Self.transact(commit: true, in: log)
            #expect(log.segmentBaseOffsets == [0, 4])
            fileSystem.restartAfterPowerLoss(seed: seed)
            log = try Self.fixture(fileSystem).open(recoveryPoint: 4)
            #expect(Self.listedAborts(in: log) == [1, 3], "seed \(seed)")
        }
    }

    @Test("are not rebuilt because of a damaged base offset, which would truncate the log")
    func damagedBaseOffset() throws {
        let fileSystem = SimulatedFileSystem()
        var fixture = try LogFixture(fileSystem)
        // No index entry leads past the damage to the marker.
        fixture.configuration.indexIntervalBytes = 1000
        let log = try fixture.open()
        for number in 0..<50 { try Self.transact(commit: number != 1, in: log) }
        let position = try log.headers(from: 0).prefix(2).reduce(0) { $0 + $1.sizeInBytes }
        try log.close()
        let path = "/data/topic-0/\(SegmentFileName.name(0, .log))"
        var bytes = try #require(fileSystem.content(of: path))
        // The record at offset 2 now seems to be where its marker is.
        bytes[position + 7] ^= 1
        try fixture.cache.fileSystem.replaceContents(of: path, with: bytes)
        #expect(try LogFixture(fileSystem).open(recoveryPoint: 100, isClean: true).logEndOffset == 100)
    }

    @Test("are not rebuilt because a damaged base offset makes their marker look like a copied gap")
    func damagedMarkerBeforeGap() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try LogFixture(fileSystem)
        let log = try fixture.open()
        try Self.transact(commit: false, in: log)
        let position = try #require(try log.headers(from: 0).first).sizeInBytes
        for base in 5..<25 as Range<Int64> {
            let batch = BatchMaker.bytes(BatchMaker.batch(), at: Offset(base), epoch: 0)
            _ = try log.appendAsFollower(ByteSlice(batch), now: 0)
        }
        try log.close()
        var bytes = try #require(fileSystem.content(of: fixture.path(0)))
        // The marker at offset 1 now seems to be at 0.
        bytes[position + 7] ^= 1
        try fixture.cache.fileSystem.replaceContents(of: fixture.path(0), with: bytes)
        #expect(try LogFixture(fileSystem).open(recoveryPoint: 25, isClean: true).logEndOffset == 25)
    }

    @Test("are not rebuilt because a damaged base offset moves their marker beyond its segment")
    func damagedLastMarker() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let log = try fixture.open()
        for number in 0..<3 { try Self.transact(commit: number != 1, in: log) }
        let position = try log.headers(from: 0).prefix(3).reduce(0) { $0 + $1.sizeInBytes }
        try log.close()
        // As in a log of Kafka, any gap is then expected.
        try fixture.cache.fileSystem.removeIfPresent("\(fixture.folder)/gaps-recorded")
        var bytes = try #require(fileSystem.content(of: fixture.path(0)))
        bytes[position + 3] ^= 1
        try fixture.cache.fileSystem.replaceContents(of: fixture.path(0), with: bytes)
        #expect(try Self.fixture(fileSystem).open(recoveryPoint: 6, isClean: true).logEndOffset == 6)
    }

    @Test("are not those of an index from before a truncation", arguments: [2, 5])
    func staleIndex(commitCount: Int) throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let log = try fixture.open()
        try Self.transact(commit: false, in: log)
        try log.flush()
        let stale = try #require(fileSystem.content(of: Self.indexPath))
        #expect(try log.truncate(to: 0))
        for _ in 0..<commitCount { try Self.transact(commit: true, in: log, epoch: 1) }
        #expect(log.segmentCount == (commitCount + 1) / 2)
        let records = try log.everything()
        try log.close()
        try fixture.cache.fileSystem.replaceContents(of: Self.indexPath, with: stale)
        let reopened = try Self.fixture(fileSystem).open(recoveryPoint: log.logEndOffset, isClean: true)
        #expect(Self.listedAborts(in: reopened) == [])
        #expect(try reopened.everything() == records)
    }

    @Test("are not those of an index from before a truncation if a gap was copied where its marker was")
    func staleIndexInCopiedGap() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let log = try fixture.open()
        try Self.transact(commit: false, in: log)
        try log.flush()
        let stale = try #require(fileSystem.content(of: Self.indexPath))
        #expect(try log.truncate(to: 0))
        _ = try log.appendAsFollower(ByteSlice(BatchMaker.bytes(BatchMaker.batch(), at: 5, epoch: 1)), now: 0)
        try log.close()
        try fixture.cache.fileSystem.replaceContents(of: Self.indexPath, with: stale)
        let reopened = try Self.fixture(fileSystem).open(recoveryPoint: 6, isClean: true)
        #expect(Self.listedAborts(in: reopened) == [])
        #expect(try reopened.everything().map(\.base) == [5])
    }
}
