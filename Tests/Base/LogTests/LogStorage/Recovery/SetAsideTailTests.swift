import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("A truncation that keeps its tail")
struct SetAsideTailTests {
    private static let tail = TailMark(lastEpoch: 1, leaderEpoch: 4, highWatermark: 8)
    private static let start: Timestamp = 1_700_000_000_000

    private static func fixture(_ fileSystem: FileSystemPort) throws -> LogFixture {
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 300
        return fixture
    }

    /// Ten batches in several segments. The last one is transactional.
    private static func filled(_ fileSystem: FileSystemPort) throws -> PartitionLog {
        let log = try self.fixture(fileSystem).open()
        for index: Int64 in 0..<9 { _ = try log.append(epoch: 1, timestamp: self.start + index) }
        let last = BatchMaker.batch(
            timestamp: self.start + 9, producerID: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true)
        _ = try log.appendAsLeader(last, leaderEpoch: 1, now: self.start)
        try log.flush()
        #expect(log.segmentCount > 2)
        return log
    }

    private static func truncate(_ log: PartitionLog, _ target: LogTruncation.Target) throws {
        try log.completeTruncation(log.prepareTruncation(target, keeping: self.tail).perform())
    }

    /// The offsets in the files of the tail, read as the segments of another log.
    private static func kept(_ fileSystem: FileSystemPort) throws -> [Offset] {
        let source = try self.fixture(fileSystem)
        let copy = try LogFixture(fileSystem, folder: "/data/copy-0")
        for name in try source.fileNames where name.hasSuffix(self.tail.suffix) {
            let bytes = try #require(try fileSystem.contents(of: "\(source.folder)/\(name)", maxBytes: 1000))
            try fileSystem.replaceContents(
                of: "\(copy.folder)/\(name.dropLast(self.tail.suffix.count))", with: bytes.array)
        }
        return try copy.open().everything().map(\.base)
    }

    @Test("has offsets, times and transactions for the elections that it follows")
    func summary() throws {
        let log = try Self.filled(SimulatedFileSystem())
        try Self.truncate(log, .end(4))
        let summary = try #require(try log.setAsideTails.summary(ofElection: 3, producersMax: 10))
        #expect([summary.firstOffset, summary.endOffset, summary.highWatermark] == [4, 10, 8])
        #expect(summary.times == (Self.start + 4)...(Self.start + 9))
        #expect(summary.producers == [7])
        for epoch: LeaderEpoch in [1, 5] {
            #expect(try log.setAsideTails.summary(ofElection: epoch, producersMax: 10) == nil)
        }
    }

    @Test("keeps the topic id of a new directory in a power loss", arguments: 0..<10 as Range<UInt64>)
    func newFolder(seed: UInt64) throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let file = "\(fixture.folder)/\(PartitionMetadata.name)"
        try fileSystem.replaceContents(of: file, with: [1, 2, 3], durable: false)
        let log = try fixture.open()
        _ = try log.append(epoch: 1, timestamp: Self.start)
        try Self.truncate(log, .end(0))
        fileSystem.restartAfterPowerLoss(seed: seed)
        #expect(try fileSystem.contents(of: file, maxBytes: 3)?.array == [1, 2, 3])
    }

    @Test("keeps the copy of an interrupted truncation in a power loss", arguments: 0..<10 as Range<UInt64>)
    func interruptedCopy(seed: UInt64) throws {
        let fileSystem = SimulatedFileSystem()
        let fixture = try Self.fixture(fileSystem)
        let log = try fixture.open()
        _ = try log.append(epoch: 1, timestamp: Self.start)
        try log.flush()
        let copy = "\(fixture.folder)/00000000000000000000.log\(Self.tail.suffix)"
        try fileSystem.open(copy + ".tmp", .createNew).synchronize()
        try fileSystem.rename(copy + ".tmp", to: copy)
        try Self.truncate(log, .end(0))
        fileSystem.restartAfterPowerLoss(seed: seed)
        #expect(try fileSystem.attributes(copy) != nil)
    }

    @Test("keeps an older checkpoint from committing the records that replace it")
    func staleCheckpoint() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.filled(fileSystem)
        try Self.truncate(log, .end(4))
        for _ in 0..<6 { _ = try log.append(epoch: 4, timestamp: Self.start) }
        let found = try Self.fixture(fileSystem).open()
        #expect([3, 5, 8, 9].map(found.trustedHighWatermark(checkpointed:)) == [3, 4, 4, 9])
    }

    @Test("lowers a checkpoint through all truncations since")
    func repeatedTruncation() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.filled(fileSystem)
        try Self.truncate(log, .end(4))
        let second = TailMark(lastEpoch: 1, leaderEpoch: 6, highWatermark: 4)
        try log.completeTruncation(log.prepareTruncation(.end(2), keeping: second).perform())
        #expect(try Self.fixture(fileSystem).open().trustedHighWatermark(checkpointed: 8) == 2)
    }

    @Test("keeps its records when the retired files are removed")
    func removal() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.filled(fileSystem)
        try Self.truncate(log, .end(4))
        let begin = Instant(nanoseconds: 0)
        #expect(log.takeRemovableFiles(now: begin) == nil)
        try #require(log.takeRemovableFiles(now: begin + log.configuration.fileDeleteDelay)).perform()
        #expect(try Self.kept(fileSystem) == [4, 5, 6, 7, 8, 9])
    }

    @Test("counts from the divergence in its mark, wherever its files begin", arguments: [2, 6] as [Offset])
    func divergence(offset: Offset) throws {
        let log = try Self.filled(SimulatedFileSystem())
        var mark = Self.tail
        mark.divergence = offset
        try log.completeTruncation(log.prepareTruncation(.end(4), keeping: mark).perform())
        let summary = try #require(try log.setAsideTails.summary(ofElection: 3, producersMax: 10))
        #expect([summary.firstOffset, summary.endOffset] == [offset, 10])
    }

    @Test(
        "loses no record in a crash at any disk operation", arguments: CrashTests.Ending.allCases,
        [(.end(4), 4), (.end(0), 0), (.restart(0), 0)] as [(LogTruncation.Target, Offset)])
    func crashes(ending: CrashTests.Ending, cut: (target: LogTruncation.Target, offset: Offset)) throws {
        var isCrashed = true
        var operations = 0
        while isCrashed {
            let fileSystem = SimulatedFileSystem()
            let log = try Self.filled(fileSystem)
            fileSystem.crash(afterOperations: operations)
            do {
                try Self.truncate(log, cut.target)
            } catch {
                #expect(fileSystem.isCrashed)
            }
            isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: UInt64(operations))
            let found = try Self.fixture(fileSystem).open()
            if found.logEndOffset > cut.offset { try Self.truncate(found, cut.target) }
            #expect(found.logEndOffset == cut.offset)
            #expect(
                try Self.kept(fileSystem) == (cut.offset.rawValue..<10).map { Offset($0) },
                "\(ending) after \(operations) operations")
            operations += 1
        }
    }
}
