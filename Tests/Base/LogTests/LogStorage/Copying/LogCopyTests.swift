import Core
import Log
import SimulatedStorage
import System
import Testing

@Suite("The copy of a log")
struct LogCopyTests {
    private let fileSystem = SimulatedFileSystem()
    private let source: LogFixture
    private let target: LogFixture

    init() throws {
        var source = try LogFixture(self.fileSystem, folder: "/a/t-0")
        source.configuration.cleanupPolicy = [.compact, .delete]
        self.source = source
        self.target = try LogFixture(self.fileSystem, folder: "/b/t-0")
    }

    /// Returns the number of copied bytes.
    @discardableResult
    private func follow(_ log: PartitionLog, _ copy: LogCopy) throws -> Int {
        var bytes = 0
        repeat {
            let ticket = try #require(try log.prepareCopy(after: copy.position, bytesMax: 100))
            bytes += try copy.apply(try ticket.perform(), now: self.source.now)
            try copy.maintain(now: self.source.now)
        } while !copy.position.isCaughtUp
        return bytes
    }

    /// Checks that the files of the copy alone have the state of the log, even without the checkpoints of a log directory.
    private func expectSame(_ log: PartitionLog, _ copy: LogCopy, at location: SourceLocation = #_sourceLocation) throws
    {
        try copy.flush()
        let opened = try self.target.open(logStartOffset: log.logStartOffset)
        #expect(try opened.records() == log.records(), sourceLocation: location)
        #expect(opened.logEndOffset == log.logEndOffset && opened.epochs == log.epochs, sourceLocation: location)
        #expect(opened.producerStates.entries.map(\.entry) == log.producerStates.entries.map(\.entry))
    }

    @Test("has the segments, the aborted transactions and the producers, also those whose records were deleted")
    func state() throws {
        let log = try self.source.open()
        let writer = BatchWriter(id: 5, isTransactional: true)
        try log.put(["old": "1"], BatchWriter(id: 4))
        try log.put(["a": "aborted"], writer)
        try log.endSegment()
        try log.put(["b": "aborted"], writer)
        try log.end(writer, commit: false)
        try log.endSegment()
        try log.put(["c": "open"], writer)
        try log.endSegment()
        try log.deleteSegments(1, now: self.source.now)
        let copy = LogCopy(try self.target.open())
        // The second read finds the empty active segment.
        for _ in 0..<2 { try self.follow(log, copy) }
        try self.expectSame(log, copy)
        let opened = try self.target.open()
        #expect(opened.segmentBaseOffsets == log.segmentBaseOffsets && opened.producerStates[4] != nil)
        #expect(opened.abortedTransactions(from: 2, to: 5) == log.abortedTransactions(from: 2, to: 5))
    }

    @Test("follows a truncation, also if the log has grown again since", arguments: [false, true])
    func truncation(isReopened: Bool) throws {
        let log = try self.source.open()
        for _ in 0..<4 { try log.append(epoch: 1) }
        var copy = LogCopy(try self.target.open())
        let size = try self.follow(log, copy) / 4
        _ = try log.truncate(to: 2)
        for _ in 0..<3 { try log.append(epoch: 2) }
        if isReopened { copy = LogCopy(try self.target.open()) }
        #expect(try self.follow(log, copy) <= 3 * size * 2)
        try self.expectSame(log, copy)
        try log.truncateFully(startingAt: 100)
        try self.follow(log, copy)
        #expect(copy.position.firstOffset == 100 && copy.size == 0)
    }

    @Test("goes on where it was after it is opened again")
    func resumes() throws {
        let log = try self.source.open()
        for _ in 0..<4 { try log.append() }
        try self.follow(log, LogCopy(try self.target.open()))
        #expect(try self.follow(log, LogCopy(try self.target.open())) == 0)
    }

    @Test("follows the log start offset, and starts again if retention overtakes it")
    func logStart() throws {
        let log = try self.source.open()
        func grow() throws {
            for _ in 0..<3 {
                try log.append(2)
                try log.endSegment()
            }
        }
        try grow()
        let copy = LogCopy(try self.target.open())
        try self.follow(log, copy)
        try log.deleteSegments(1, now: self.source.now)
        _ = try log.advanceLogStart(to: 3)
        try self.follow(log, copy)
        #expect([copy.position.firstOffset, copy.position.logStartOffset] == [2, 3] && copy.size == log.size)
        try grow()
        try log.deleteSegments(4, now: self.source.now)
        try self.follow(log, copy)
        #expect(copy.position.firstOffset == 10 && copy.size == log.size)
        try self.expectSame(log, copy)
    }

    @Test("pauses compaction, and starts again if the log was compacted without it")
    func compaction() throws {
        let log = try self.source.open()
        try log.put(["a": "1"])
        try log.put(["b": "1"])
        try self.follow(log, LogCopy(try self.target.open()))
        try log.put(["a": "2"])
        try log.endSegment()
        #expect(try !log.compact())
        log.resumeCompaction()
        #expect(try log.compact())
        let copy = LogCopy(try self.target.open())
        try self.follow(log, copy)
        try self.expectSame(log, copy)
    }

    @Test("gets to the end of a log that ends with a gap")
    func gapAtTheEnd() throws {
        let log = try self.source.open()
        for value in ["1", "2", "3"] { try log.put(value == "1" ? ["b": value] : ["a": value]) }
        try log.endSegment()
        try log.compact()
        _ = try log.truncate(to: 2)
        let copy = LogCopy(try self.target.open())
        try self.follow(log, copy)
        try self.expectSame(log, copy)
    }

    @Test("takes no damaged batch")
    func damage() throws {
        let log = try self.source.open()
        try log.append()
        self.fileSystem.corrupt(self.source.path(0), at: 70)
        #expect(throws: LogError(.corruptBatch, "")) { try self.follow(log, LogCopy(try self.target.open())) }
    }
}
