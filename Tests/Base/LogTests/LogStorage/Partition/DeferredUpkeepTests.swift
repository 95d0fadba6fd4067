import Core
import Glibc
import Log
import SimulatedStorage
import System
import Testing

@Suite("The upkeep of a log whose changes are deferred")
struct DeferredUpkeepTests {
    private let disk = SimulatedFileSystem()

    private func fixture(_ folder: String = "/data/t-0") throws -> LogFixture {
        var fixture = try LogFixture(self.disk, folder: folder)
        fixture.configuration.cleanupPolicy = .compact
        fixture.configuration.fileDeleteDelay = .zero
        return fixture
    }

    /// A flushed log with two closed segments of one record.
    private func filled(_ fixture: LogFixture, isDeferred: Bool = true) throws -> PartitionLog {
        let log = try fixture.open()
        if isDeferred { try log.deferChanges() }
        for value in ["1", "2"] {
            try log.put(["a": value], BatchWriter(id: 6))
            try log.endSegment()
        }
        try log.flush()
        return log
    }

    @Test("changes no file until it is settled, and then leaves the same files as immediate changes")
    func sameFiles() throws {
        var found: [[String: [UInt8]]] = []
        for isDeferred in [false, true] {
            let log = try self.filled(self.fixture(), isDeferred: isDeferred)
            let (operations, path) = (self.disk.operationCount, "/data/\(isDeferred)-0")
            try log.put(["b": "1"], BatchWriter(id: 6))
            _ = try log.advanceLogStart(to: 1)
            try log.deleteSegments(3, now: 0)
            try log.changeStoreMark { $0.endOffset = 2 }
            try log.renameFolder(to: path)
            try log.append(epoch: 1)
            let closing = try log.prepareClose()
            #expect((self.disk.operationCount == operations) == isDeferred)
            try closing.flush.perform()
            var files: [String: [UInt8]] = [:]
            for entry in try self.disk.list(path) { files[entry.name] = self.disk.content(of: "\(path)/\(entry.name)") }
            found.append(files)
        }
        #expect(found[0] == found[1])
    }

    @Test("serves a compacted segment whose renames are queued, and deletes only the replaced files")
    func queuedReplacement() throws {
        let fixture = try self.fixture()
        let log = try self.filled(fixture)
        let ticket = try #require(log.prepareCompaction(lastStableOffset: 2, durableEnd: 2, now: fixture.now))
        let pass = CompactionPass(ticket, memory: CompactionMemory(), secret: (1, 2))
        var progress = try pass.step(bytesMax: 200)
        while progress.replacement == nil, !progress.isFinished { progress = try pass.step(bytesMax: 200) }
        let replacement = try #require(progress.replacement)
        #expect(try log.replace(replacement))
        #expect(try log.newestValues() == ["a": "2"])
        try log.takeRemovableFiles(now: Instant(nanoseconds: 0))?.perform()
        self.disk.restartAfterKill()
        #expect(try self.fixture().open(recoveryPoint: 2).newestValues() == ["a": "2"])
    }

    @Test("closes the removed files that a late flush has opened again", arguments: [false, true])
    func lateFlush(restarts: Bool) throws {
        let fixture = try self.fixture()
        let log = try self.filled(fixture)
        try log.append()
        let flush = try #require(try log.prepareFlush())
        if restarts {
            try log.completeTruncation(log.prepareTruncation(.restart(10)).perform())
        } else {
            try log.deleteSegments(3, now: 0)
        }
        try flush.perform()
        try #require(log.takeRemovableFiles(now: Instant(nanoseconds: 0))).perform()
        log.discardFiles()
        #expect(fixture.cache.openCount == 0)
    }

    @Test("closes the removable files even if their renames fail")
    func failedRemoval() throws {
        let fixture = try self.fixture()
        let log = try self.filled(fixture)
        try log.append()
        try log.deleteSegments(3, now: 0)
        let removable = try #require(log.takeRemovableFiles(now: Instant(nanoseconds: 0)))
        self.disk.fail(.write, errno: ENOSPC)
        #expect(throws: LogError(.storage, "")) { try removable.perform() }
        log.discardFiles()
        #expect(fixture.cache.openCount == 0)
    }

    @Test("does not take a missing file in a queued change for a deleted segment")
    func failedBeforeFlush() throws {
        let log = try self.filled(self.fixture())
        try log.append()
        let flush = try #require(try log.prepareFlush())
        self.disk.fail(.write, errno: ENOENT)
        #expect(throws: LogError(.storage, "")) { try flush.perform() }
    }

    @Test("neither truncates nor keeps a file open after a change has failed")
    func failedQueue() throws {
        let fixture = try self.fixture()
        let log = try self.filled(fixture)
        try log.append()
        try log.deleteSegments(1, now: 0)
        self.disk.fail(.write, errno: EIO)
        let outcome = log.prepareTruncation(.end(2)).perform()
        #expect(throws: LogError(.storage, "")) { try log.completeTruncation(outcome) }
        #expect(log.isFailed && log.writtenEnd == 2 && log.logEndOffset == 3)
        log.discardFiles()
        #expect(fixture.cache.openCount == 0)
    }

    @Test("is not replaced by a copy that lacks its latest change", arguments: [false, true])
    func overtakenCopy(isMark: Bool) throws {
        let log = try self.filled(self.fixture())
        let copy = LogCopy(try self.fixture("/data/copy-0").open())
        func catchUp() throws {
            for _ in 0..<5 {
                let ticket = try #require(try log.prepareCopy(after: copy.position, bytesMax: 1000))
                _ = try copy.apply(ticket.perform(), now: 0)
            }
            try copy.flush()
        }
        try catchUp()
        if isMark { try log.setStoreMark(StoreMark()) } else { try log.append() }
        try log.changes.settle()
        #expect(try log.replaceFiles(with: copy.files(), renamingOldTo: "/data/old-0", now: 0) == nil)
        try catchUp()
        #expect(try log.replaceFiles(with: copy.files(), renamingOldTo: "/data/old-0", now: 0) != nil)
    }

    @Test("reads the age of its oldest dirty record once after a restart")
    func firstBatch() throws {
        let fixture = try self.fixture()
        try self.filled(fixture).close()
        let log = try fixture.open(recoveryPoint: 2, isClean: true)
        log.configuration.compactionLagMaxMilliseconds = 1000
        let now: Timestamp = 1_700_000_003_000
        let read = try #require(log.prepareFirstBatchRead(now: now))
        try log.complete(read, with: read.perform())
        #expect(log.prepareFirstBatchRead(now: now) == nil)
        #expect(log.compactionNeed(lastStableOffset: 2, now: now).delayMilliseconds == 2000)
    }
}
