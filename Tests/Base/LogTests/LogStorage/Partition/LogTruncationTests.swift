import Core
import SimulatedStorage
import System
import Testing

@testable import Log

@Suite("A truncation without the log's lock")
struct LogTruncationTests {
    private func filled(_ fileSystem: SimulatedFileSystem) throws -> (LogFixture, PartitionLog) {
        var fixture = try LogFixture(fileSystem)
        fixture.configuration.segmentBytes = 300
        let log = try fixture.open()
        for number in 0..<9 { try log.put(["a": "\(number)"], BatchWriter(id: 7)) }
        try log.flush()
        return (fixture, log)
    }

    /// Nine records, of which the last eight had the key "b".
    private func compacted(firstKey: String) throws -> PartitionLog {
        var fixture = try LogFixture(SimulatedFileSystem())
        fixture.configuration.segmentBytes = 300
        fixture.configuration.cleanupPolicy = .compact
        let log = try fixture.open()
        try log.put([firstKey: "0"])
        for number in 1..<9 { try log.put(["b": "\(number)"]) }
        try log.endSegment()
        try log.compact()
        return log
    }

    @Test(
        "that skips records leaves no epoch of the old ones, in a crash at any disk operation or after the last",
        arguments: CrashTests.Ending.allCases)
    func skipping(ending: CrashTests.Ending) throws {
        var isCrashed = true
        var operations = 0
        while isCrashed {
            let disk = SimulatedFileSystem()
            let log = try self.filled(disk).1
            disk.crash(afterOperations: operations)
            do { try log.restart(atLeaderStart: 20) } catch { #expect(disk.isCrashed) }
            isCrashed = disk.isCrashed
            ending.restart(disk, seed: UInt64(operations))
            let found = try LogFixture(disk).open()
            #expect((found.epochs.latest == nil) == (found.size == 0), "after \(operations) operations")
            #expect(isCrashed || found.logEndOffset == 20)
            operations += 1
        }
    }

    @Test("that skips records leaves the next ones their epoch, also if a power loss restores the epoch file")
    func skippingToEarlierEpoch() throws {
        let disk = SimulatedFileSystem()
        let fixture = try LogFixture(disk)
        let (log, path) = (try fixture.open(), "\(fixture.folder)/\(LeaderEpochCheckpoint.name)")
        try log.append(epoch: 5)
        let old = try #require(disk.content(of: path))
        try log.restart(atLeaderStart: 20)
        try log.append(epoch: 3)
        try disk.replaceContents(of: path, with: old)
        #expect(try LogFixture(disk).open().epochs.latest == 3)
    }

    @Test(
        "into a gap ends with the last batch, unless that is deleted",
        arguments: [0, 1, 3] as [Offset], [5, 8] as [Offset])
    func intoGap(start: Offset, target: Offset) throws {
        let log = try self.compacted(firstKey: "a")
        _ = try log.advanceLogStart(to: start)
        try log.completeTruncation(log.prepareTruncation(.lastBatch(before: target)).perform())
        #expect(log.logEndOffset == (start == 0 ? 1 : target))
        #expect(log.logStartOffset == start)
        #expect(log.epochs.latest != nil)
    }

    @Test("into a gap before the first batch ends at the log start offset")
    func beforeFirstBatch() throws {
        let log = try self.compacted(firstKey: "b")
        try log.completeTruncation(log.prepareTruncation(.lastBatch(before: 5)).perform())
        #expect(log.logEndOffset == 0)
    }

    @Test(
        "uses files only in between, and leaves the same log as one with the lock",
        arguments: [.end(9), .end(8), .end(2), .lastBatch(before: 2), .end(0), .restart(20)] as [LogTruncation.Target])
    func same(target: LogTruncation.Target) throws {
        let (disk, otherDisk) = (SimulatedFileSystem(), SimulatedFileSystem())
        let (log, other) = (try self.filled(disk).1, try self.filled(otherDisk).1)
        switch target {
        case .end(let offset), .lastBatch(let offset): _ = try other.truncate(to: offset)
        case .restart(let offset): try other.restart(atLeaderStart: offset)
        case .beginning: preconditionFailure("these tests have no object store")
        }
        var operations = disk.operationCount
        let truncation = log.prepareTruncation(target)
        #expect(disk.operationCount == operations)
        let outcome = truncation.perform()
        #expect(log.logEndOffset == 9)
        operations = disk.operationCount
        try log.completeTruncation(outcome)
        #expect(disk.operationCount == operations)
        #expect(log.recoveryPoint == other.recoveryPoint)
        for log in [log, other] {
            try log.put(["b": "1"], BatchWriter(id: 7))
            try log.flush()
        }
        #expect(try log.records() == other.records())
        #expect(log.epochs == other.epochs && log.hasPendingDeletions == other.hasPendingDeletions)
        #expect(disk.files(under: "/data") == otherDisk.files(under: "/data"))
        for path in disk.files(under: "/data") {
            #expect(disk.content(of: path) == otherDisk.content(of: path), "\(path)")
        }
    }

    @Test("fails the log if the disk fails")
    func failure() throws {
        let disk = SimulatedFileSystem()
        let log = try self.filled(disk).1
        disk.fail(.synchronize, errno: 5)
        let outcome = log.prepareTruncation(.end(8)).perform()
        #expect(throws: LogError(.storage, "")) { try log.completeTruncation(outcome) }
        #expect(log.isFailed)
    }
}
