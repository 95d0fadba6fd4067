import Core
import SimulatedStorage
import System
import Testing

@testable import Log

/// What a log knows of records that its segments no longer have.
struct DeletedHistoryTests {
    private let disk = SimulatedFileSystem()
    private let notices = Notices()
    private let writer = BatchWriter(id: 9, isTransactional: true)

    /// A log whose segments begin at offset 1, within a transaction.
    private func tiered() throws -> (LogFixture, PartitionLog) {
        var fixture = try LogFixture(self.disk)
        fixture.configuration.storage = .tiered
        let log = try fixture.open()
        try log.put(["a": "aborted"], self.writer)
        try log.endSegment()
        try log.flush()
        try #require(try log.deleteSegments(1, now: fixture.now) == 1)
        return (fixture, log)
    }

    private func follow(_ log: PartitionLog, _ copy: LogCopy) throws {
        repeat {
            let ticket = try #require(try log.prepareCopy(after: copy.position, bytesMax: 1000))
            _ = try copy.apply(try ticket.perform(), now: 0)
        } while !copy.position.isCaughtUp
    }

    @Test("A log that starts at its end has no epoch, although a recovery reads the deleted records")
    func startAtEnd() throws {
        let fixture = try LogFixture(self.disk)
        try fixture.open().append(10, epoch: 3)
        let found = try fixture.open(logStartOffset: 10)
        #expect(found.logEndOffset == 10 && found.epochs.latest == nil)
    }

    @Test(
        "A transaction that began in the store is aborted although the first snapshot is missing or damaged",
        arguments: [nil, [], [0, 1, 2]] as [[UInt8]?], [false, true])
    func firstSnapshot(contents: [UInt8]?, isOpen: Bool) throws {
        let (fixture, first) = try self.tiered()
        var log = first
        if !isOpen { try log.end(self.writer, commit: false) }
        for _ in 0..<2 {
            try self.disk.removeIfPresent(fixture.path(1, .producerSnapshot))
            if let contents { try self.disk.replaceContents(of: fixture.path(1, .producerSnapshot), with: contents) }
            log = try fixture.open()
        }
        if isOpen { try log.end(self.writer, commit: false) }
        #expect(log.abortedTransactions(from: 0, to: 1).map(\.firstOffset) == [0])
    }

    @Test("A move keeps such a transaction although both logs lose their first snapshot")
    func movedSnapshot() throws {
        let (fixture, log) = try self.tiered()
        var target = try LogFixture(self.disk, folder: "/other/topic-0")
        target.configuration = fixture.configuration
        try self.disk.remove(fixture.path(1, .producerSnapshot))
        try self.follow(log, LogCopy(try target.open()))
        try self.disk.removeIfPresent(target.path(1, .producerSnapshot))
        #expect(try target.open().producerStates.firstUndecidedOffset == 0)
    }

    @Test("Without the first snapshot, a damaged spare keeps the log offline, and a missing one is reported")
    func noSpare() throws {
        let fixture = try self.tiered().0
        try self.disk.remove(fixture.path(1, .producerSnapshot))
        try self.disk.replaceContents(of: "\(fixture.folder)/spare-producers", with: [0])
        #expect(throws: LogError(.corruptFile, "")) { try fixture.open() }
        try self.disk.remove("\(fixture.folder)/spare-producers")
        for _ in 0..<2 { _ = try fixture.open(reportingTo: self.notices) }
        #expect(self.notices.warnings.map(\.names) == [[SegmentFileName.name(1, .producerSnapshot)]])
    }

    @Test("A spare with a damaged offset is not taken for an outdated one")
    func spareOffset() throws {
        let fixture = try self.tiered().0
        let path = SpareSnapshot.path(in: fixture.folder)
        var bytes: [UInt8] = try #require(self.disk.content(of: path))
        bytes[7] ^= 2
        try self.disk.replaceContents(of: path, with: bytes)
        try self.disk.remove(fixture.path(1, .producerSnapshot))
        #expect(throws: LogError(.corruptFile, "")) { try fixture.open() }
    }

    @Test("An emptied log keeps the epoch of its last record at each start", arguments: [false, true], [false, true])
    func emptied(hasSegment: Bool, isClean: Bool) throws {
        let fixture = try LogFixture(self.disk)
        var log = try fixture.open()
        try log.append(10, epoch: 3)
        _ = try log.advanceLogStart(to: 10)
        if !hasSegment { try log.deleteSegments(1, now: fixture.now) }
        for _ in 0..<2 {
            if isClean { try log.close() }
            log = try fixture.open(logStartOffset: 10, isClean: isClean)
            #expect(try LeaderEpochCheckpoint.read(folder: fixture.folder, self.disk)?.latest == 3)
            #expect(log.rankingEpochs.entries == [.init(epoch: 3, startOffset: 10)])
        }
        try log.restart(atLeaderStart: 10)
        #expect(try LeaderEpochCheckpoint.read(folder: fixture.folder, self.disk)?.latest == nil)
    }

    @Test("A power loss does not bring back the epochs of a tiered copy that has started again")
    func restartedCopy() throws {
        for seed: UInt64 in 0..<10 {
            var source = try LogFixture(SimulatedFileSystem())
            source.configuration.storage = .tiered
            let log = try source.open()
            try log.truncateFully(startingAt: 20)
            log.logStartOffset = 0
            let disk = SimulatedFileSystem()
            var target = try LogFixture(disk)
            let old = try target.open()
            try old.append(epoch: 5)
            try old.flush()
            try self.follow(log, LogCopy(old))
            disk.restartAfterPowerLoss(seed: seed)
            target = try LogFixture(disk)
            target.configuration = source.configuration
            #expect(try target.open().epochs.latest == nil, "seed \(seed)")
        }
    }

    @Test("A log that skips records reports the producers that it forgets")
    func forgottenProducers() throws {
        let log = try LogFixture(self.disk).open(reportingTo: self.notices)
        try log.put(["a": "1"], BatchWriter(id: 7))
        for offset: Offset in [5, 9] { try log.completeTruncation(log.prepareTruncation(.restart(offset)).perform()) }
        #expect(self.notices.warnings.map(\.lastOffset) == [4])
    }

    @Test(
        "A log without producers that starts again at its own end warns only of uncommitted records",
        arguments: [4, 5] as [Offset])
    func unconfirmedRecords(highWatermark: Offset) throws {
        let log = try LogFixture(self.disk).open(reportingTo: self.notices)
        for _ in 0..<5 { try log.append() }
        log.highWatermarkAdvanced(to: highWatermark)
        try log.completeTruncation(log.prepareTruncation(.restart(5)).perform())
        let expected: [Offset?] = highWatermark == 5 ? [] : [4]
        #expect(self.notices.warnings.map(\.lastOffset) == expected)
    }

    @Test("Deleted records that return without the checkpoint are reported")
    func undeleted() throws {
        let fixture = try LogFixture(self.disk)
        let log = try fixture.open()
        for _ in 0..<5 { try log.append() }
        _ = try log.advanceLogStart(to: 3)
        for start: Offset in [3, 0, 0] { _ = try fixture.open(reportingTo: self.notices, logStartOffset: start) }
        #expect(self.notices.warnings.map { [$0.firstOffset, $0.lastOffset] } == [[0, 2]])
    }

    @Test("A lost transaction index is rebuilt although their list is damaged")
    func damagedList() throws {
        let fixture = try LogFixture(self.disk)
        let log = try fixture.open()
        try log.put(["a": "aborted"], self.writer)
        try log.end(self.writer, commit: false)
        try log.close()
        try self.disk.remove(fixture.path(0, .transactionIndex))
        try self.disk.replaceContents(of: "\(fixture.folder)/transaction-indexes", with: [0, 0])
        #expect(try fixture.open(recoveryPoint: 2, isClean: true).abortedTransactions(from: 0, to: 2).count == 1)
    }

    @Test("A transaction index that is lost with their list is rebuilt", arguments: [false, true])
    func lostList(isUpgraded: Bool) throws {
        let fixture = try LogFixture(self.disk)
        let log = try fixture.open()
        try log.put(["a": "aborted"], self.writer)
        try log.end(self.writer, commit: false)
        try log.close()
        if isUpgraded {
            try self.disk.replaceContents(of: "\(fixture.folder)/gaps-recorded", with: [])
            try fixture.open(recoveryPoint: 2, isClean: true).close()
        }
        for _ in 0..<2 {
            try self.disk.remove(fixture.path(0, .transactionIndex))
            try self.disk.remove("\(fixture.folder)/transaction-indexes")
            let found = try fixture.open(recoveryPoint: 2, isClean: true)
            #expect(found.abortedTransactions(from: 0, to: 2).count == 1)
            try found.close()
        }
    }
}
