import Core
import Glibc
import Log
import SimulatedStorage
import System
import TestSupport
import Testing

/// Interrupts compactions at every disk operation and checks the recovered log.
@Suite("A log after an interrupted compaction")
struct CompactionCrashTests {
    private static func fixture(
        _ fileSystem: FileSystemPort, _ policy: LogConfiguration.CleanupPolicy = .compact
    ) throws -> LogFixture {
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.cleanupPolicy = policy
        fixture.configuration.segmentBytes = 500
        fixture.configuration.deleteRetentionMilliseconds = 0
        return fixture
    }

    /// A log with segments that are merged, an aborted transaction, a tombstone, and a producer without remaining
    /// records.
    private static func fill(_ log: PartitionLog, round: Int) throws {
        let writer = BatchWriter(id: 5, isTransactional: true)
        for number in 0..<6 {
            try log.put(["\(number % 3)": "\(round) \(number)", "x": "\(number)"], BatchWriter(id: 6))
            if number == 2 {
                try log.put(["0": "aborted"], writer)
                try log.end(writer, commit: false)
            }
            if number == 3 { try log.put(["\(round)": nil]) }
        }
        try log.put(["last": "\(round)"])
        try log.endSegment()
        try log.flush()
    }

    private static func expectWhole(_ log: PartitionLog, as before: Before, _ comment: Comment) throws {
        #expect(try log.newestValues() == before.values, comment)
        #expect(log.logEndOffset == before.endOffset, comment)
        #expect(log.producerStates[6]?.lastSequence == before.lastSequence, comment)
        #expect(log.producerStates.firstUndecidedOffset == nil, comment)
    }

    private struct Before {
        var values: [String: String]
        var endOffset: Offset
        var lastSequence: SequenceNumber?

        init(_ log: PartitionLog) throws {
            self.values = try log.newestValues()
            self.endOffset = log.logEndOffset
            self.lastSequence = log.producerStates[6]?.lastSequence
        }
    }

    @Test(
        "has the latest value of every key and no temporary files, and can be compacted again",
        arguments: CrashTests.Ending.allCases,
        // The cleanup policy may have changed before the restart, and the checkpoint may be missing.
        [(.compact, true), (.delete, true), (.compact, false)] as [(LogConfiguration.CleanupPolicy, Bool)])
    func everyOperation(ending: CrashTests.Ending, after: (LogConfiguration.CleanupPolicy, Bool)) throws {
        try Self.interruptEverywhere(ending, after: after, isDeferred: false)
    }

    @Test("has the same if its changes were deferred", arguments: CrashTests.Ending.allCases)
    func everyDeferredOperation(ending: CrashTests.Ending) throws {
        try Self.interruptEverywhere(ending, after: (.compact, true), isDeferred: true)
    }

    private static func interruptEverywhere(
        _ ending: CrashTests.Ending, after: (LogConfiguration.CleanupPolicy, Bool), isDeferred: Bool
    ) throws {
        var operations = 0
        while true {
            let fileSystem = SimulatedFileSystem()
            let log = try Self.fixture(fileSystem).open()
            if isDeferred { try log.deferChanges() }
            try Self.fill(log, round: 0)
            try log.compact()
            try Self.fill(log, round: 1)
            let before = try Before(log)
            let recoveryPoint = after.1 ? log.recoveryPoint : 0
            fileSystem.crash(afterOperations: operations)
            do {
                try log.compact()
            } catch {
                #expect(fileSystem.isCrashed)
            }
            let isCrashed = fileSystem.isCrashed
            ending.restart(fileSystem, seed: UInt64(operations))
            let comment: Comment = "\(ending) after \(operations) operations"
            let fixture = try Self.fixture(fileSystem, after.0)
            let found = try fixture.open(recoveryPoint: recoveryPoint)
            try Self.expectWhole(found, as: before, comment)
            #expect(try fixture.fileNames.allSatisfy(Self.isExpected), comment)
            found.configuration.cleanupPolicy = .compact
            try found.compact()
            try Self.expectWhole(found, as: before, comment)
            #expect(Set(try found.records().compactMap(\.key)).count == (try found.records().count), comment)
            guard isCrashed else { break }
            operations += scaled(7, thorough: 1)
        }
        #expect(operations > 40)
    }

    private static func isExpected(_ name: String) -> Bool {
        SegmentFileName.parse(name) != nil
            || [
                "leader-epoch-checkpoint", "compacted-gaps", "gaps-recorded", "transaction-indexes", "compacted-ranges",
            ].contains(name)
    }

    @Test("has the latest value of every key after any failed rename without a restart")
    func everyRename() throws {
        var renames = 0
        while true {
            let disk = SimulatedFileSystem()
            let fileSystem = FailingRenames(disk)
            let log = try Self.fixture(fileSystem).open()
            try Self.fill(log, round: 0)
            let before = try Before(log)
            fileSystem.renamesLeft = renames
            let compactedEnd = log.compactedEnd
            var hasFailed = false
            do {
                try log.compact()
            } catch {
                hasFailed = true
                // The first file says where gaps will be, and the last one lists the result. Neither changes the log.
                #expect(log.isFailed == (renames > 0 && log.compactedEnd == compactedEnd))
            }
            disk.restartAfterKill()
            let found = try Self.fixture(disk).open(recoveryPoint: log.recoveryPoint)
            try Self.expectWhole(found, as: before, "after \(renames) renames")
            guard hasFailed else { break }
            renames += 1
        }
        #expect(renames > 10)
    }

    @Test("a full disk only ends the compaction, and the next one succeeds")
    func fullDisk() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try Self.fixture(fileSystem).open()
        try Self.fill(log, round: 0)
        let before = try Before(log)
        fileSystem.limit(room: 300)
        do {
            try log.compact()
            Issue.record("the disk is full")
        } catch let error as LogError {
            #expect(error.isDiskFull)
        }
        #expect(!log.isFailed)
        try Self.expectWhole(log, as: before, "full disk")
        fileSystem.limit(bytes: nil)
        try log.compact()
        try Self.expectWhole(log, as: before, "room again")
    }
}

/// Makes renames fail after a number of successful ones.
private final class FailingRenames: FileSystemPort, @unchecked Sendable {
    // Unchecked: one test's thread uses it.
    private let disk: SimulatedFileSystem
    var renamesLeft = Int.max

    init(_ disk: SimulatedFileSystem) {
        self.disk = disk
    }

    override func rename(_ source: String, to target: String) throws(FileSystemError) {
        guard self.renamesLeft > 0 else { throw FileSystemError(.rename, errno: EIO, path: source) }
        self.renamesLeft -= 1
        try self.disk.rename(source, to: target)
    }

    override func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> OpenFile {
        try self.disk.open(path, mode)
    }

    override func remove(_ path: String) throws(FileSystemError) { try self.disk.remove(path) }

    override func createDirectory(_ path: String) throws(FileSystemError) { try self.disk.createDirectory(path) }

    override func synchronizeDirectory(_ path: String) throws(FileSystemError) {
        try self.disk.synchronizeDirectory(path)
    }

    override func list(_ path: String) throws(FileSystemError) -> [Entry] { try self.disk.list(path) }

    override func attributes(_ path: String) throws(FileSystemError) -> Attributes? {
        try self.disk.attributes(path)
    }
}
