import Core
import Log
import SimulatedStorage
import TestSupport
import Testing
import Wire

/// Snapshots of producers' states are written behind the appends: whatever comes in between, the states are right.
@Suite("The producers of a log after a crash")
struct ProducerCrashTests {
    private static func fixture(_ fileSystem: SimulatedFileSystem) throws -> LogFixture {
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 300
        return fixture
    }

    /// Appends the next batch of a producer.
    private static func append(_ producer: ProducerID, to log: PartitionLog, epoch: LeaderEpoch = 0) throws {
        let next = log.producerStates[producer].map { $0.lastSequence.advanced(by: 1) } ?? 0
        let batch = BatchMaker.batch(producerID: producer, producerEpoch: 0, baseSequence: next)
        _ = try log.appendAsLeader(batch, leaderEpoch: epoch, now: 1_700_000_000_000)
    }

    private static func snapshots(_ fixture: LogFixture) throws -> [Offset] {
        try fixture.fileNames.filter { $0.hasSuffix(".snapshot") }.compactMap { SegmentFileName.parse($0)?.offset }
    }

    /// Appends, flushes and truncates until the disk ends it. `recoveryPoint` is what a checkpoint would say.
    private static func history(
        _ fixture: LogFixture, random: inout SeededRandom, recoveryPoint: inout Offset
    ) throws {
        let log = try fixture.open()
        var epoch: LeaderEpoch = 0
        for _ in 0..<40 {
            switch Int.random(in: 0..<12, using: &random) {
            case 0..<8:
                try self.append(ProducerID(Int64.random(in: 0..<3, using: &random)), to: log, epoch: epoch)
            case 8..<10:
                try log.flush()
                recoveryPoint = log.recoveryPoint
            case 10:
                // A flush that is under way while the log is cut.
                let ticket = try log.prepareFlush()
                epoch += 1
                _ = try log.truncate(to: max(0, log.logEndOffset - Int64.random(in: 0...5, using: &random)))
                try ticket?.perform()
                if let ticket { log.completeFlush(ticket) }
            default:
                recoveryPoint = log.recoveryPoint
            }
        }
    }

    @Test(
        "are those of the batches that are found", arguments: CrashTests.Ending.allCases,
        0..<scaled(1, thorough: 4) as Range<UInt64>)
    func everyOperation(ending: CrashTests.Ending, seed: UInt64) throws {
        var (operations, isCrashed) = (0, true)
        while isCrashed {
            let fileSystem = SimulatedFileSystem()
            let fixture = try Self.fixture(fileSystem)
            fileSystem.crash(afterOperations: operations)
            var random = SeededRandom(seed: seed)
            var recoveryPoint: Offset = 0
            do {
                try Self.history(fixture, random: &random, recoveryPoint: &recoveryPoint)
            } catch {
                #expect(fileSystem.isCrashed, "seed \(seed), operation \(operations): \(error)")
            }
            isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: seed &* 7919 &+ UInt64(operations))
            let log = try Self.fixture(fileSystem).open(recoveryPoint: recoveryPoint)
            var expected = ProducerStateTable()
            var offset: Offset = 0
            while offset < log.logEndOffset {
                let headers = try log.headers(from: offset)
                try #require(!headers.isEmpty)
                for header in headers {
                    _ = expected.update(header, end: nil)
                    offset = header.nextOffset
                }
            }
            #expect(
                log.producerStates.entries.map { "\($0.id): \($0.entry.lastSequence)" }
                    == expected.entries.map { "\($0.id): \($0.entry.lastSequence)" },
                "\(ending), seed \(seed), operation \(operations)")
            operations += scaled(3, thorough: 1)
        }
        #expect(operations > 50, "the history of seed \(seed) is too short to be worth a test")
    }

    @Test("are in a snapshot for each closed segment, which the next flush writes and no append")
    func writtenByFlush() throws {
        let fixture = try Self.fixture(SimulatedFileSystem())
        let log = try fixture.open()
        for _ in 0..<10 { try Self.append(7, to: log) }
        #expect(log.segmentBaseOffsets == [0, 3, 6, 9])
        #expect(try Self.snapshots(fixture) == [])
        try log.flush()
        #expect(try Self.snapshots(fixture) == [3, 6, 9])
        #expect(try log.prepareFlush() == nil)
    }

    @Test("are known after a kill although the segments with all their batches were deleted before a flush")
    func deletedSegments() throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let log = try fixture.open()
        for _ in 0..<10 { try Self.append(7, to: log) }
        try log.deleteSegments(log.segmentCount, now: 0)
        fileSystem.restartAfterKill()
        let found = try Self.fixture(fileSystem).open(logStartOffset: 10)
        #expect(found.logStartOffset == 10)
        #expect(found.producerStates[7]?.lastSequence == 9)
    }

    @Test("are not those of a snapshot that a truncation has overtaken")
    func overtakenSnapshot() throws {
        let fixture = try Self.fixture(SimulatedFileSystem())
        let log = try fixture.open()
        for _ in 0..<10 { try Self.append(7, to: log) }
        let ticket = try #require(try log.prepareFlush())
        #expect(try log.truncate(to: 4))
        try ticket.perform()
        #expect(try Self.snapshots(fixture) == [3])
        #expect(try fixture.fileNames.contains { $0.hasSuffix(".tmp") } == false)
        #expect(log.producerStates[7]?.lastSequence == 3)
    }
}
