import Core
import Log
import SimulatedStorage
import System
import Testing
import Wire

@Suite("Retention, rolling and lookup by time")
struct RetentionTests {
    private func fixture(_ change: (inout LogConfiguration) -> Void) throws -> LogFixture {
        var fixture = try LogFixture(SimulatedFileSystem())
        change(&fixture.configuration)
        return fixture
    }

    @Test("a segment is rolled before it would exceed its size")
    func rollBySize() throws {
        let log = try self.fixture { $0.segmentBytes = 300 }.open()
        for index in 0..<6 { #expect(try log.append().rolled == (index == 3)) }
        #expect(log.segmentBaseOffsets == [0, 3])
    }

    @Test("a segment is rolled when a record is too much newer than its first one")
    func rollByTime() throws {
        let log = try self.fixture { $0.segmentMilliseconds = 1000 }.open()
        try log.append(1, timestamp: 10_000)
        try log.append(1, timestamp: 11_000)
        try log.append(1, timestamp: 11_001)
        #expect(log.segmentBaseOffsets == [0, 2])
        #expect(try log.rollIfAged(now: 12_001) == false)
        #expect(try log.rollIfAged(now: 12_002))
        #expect(try log.rollIfAged(now: 99_999) == false)
        #expect(log.segmentBaseOffsets == [0, 2, 3])
    }

    @Test("records have their epochs again if a crash undoes their deletion", arguments: 1...9 as ClosedRange<Int64>)
    func undoneDeletion(start: Int64) throws {
        let fixture = try self.fixture { $0.segmentBytes = 300 }
        let log = try fixture.open()
        for epoch: LeaderEpoch in [0, 0, 2, 2, 2, 3, 5, 5, 5] { try log.append(epoch: epoch) }
        #expect(try log.rollIfAged(now: Timestamp(.max / 2)))
        var epochs = log.epochs
        #expect(try log.advanceLogStart(to: Offset(start)))
        _ = epochs.truncate(before: 1)
        #expect(try fixture.open(recoveryPoint: 9, logStartOffset: 1).epochs == epochs)
    }

    @Test("after an undone deletion, no epoch seems to cover damaged records", arguments: [3, 16])
    func undoneDeletionOfDamage(position: Int64) throws {
        let fixture = try self.fixture { $0.indexIntervalBytes = 1 }
        let log = try fixture.open()
        try log.append(epoch: 0)
        let second = log.size
        for epoch: LeaderEpoch in [2, 3, 3, 5] { try log.append(epoch: epoch) }
        #expect(try log.rollIfAged(now: Timestamp(.max / 2)))
        try log.flush()
        #expect(try log.advanceLogStart(to: 4))
        let file = try fixture.fileSystem.open(fixture.folder + "/00000000000000000000.log", .readWrite)
        // These bytes of a header are in the base offset and in the magic.
        try file.write([0x7F], at: second + position)
        #expect(try fixture.open(recoveryPoint: 5).epochs == log.epochs)
    }

    @Test("after an undone deletion, an epoch that began in a gap begins at the start of the gap")
    func undoneDeletionInGap() throws {
        let fixture = try self.fixture { $0.cleanupPolicy = [.compact, .delete] }
        let log = try fixture.open()
        for (offset, epoch): (Offset, LeaderEpoch) in [(0, 0), (15, 3)] {
            let bytes = BatchMaker.bytes(BatchMaker.batch(count: 5), at: offset, epoch: epoch)
            _ = try log.appendAsFollower(ByteSlice(bytes), now: fixture.now)
        }
        #expect(try log.rollIfAged(now: Timestamp(.max / 2)))
        #expect(try log.advanceLogStart(to: 10))
        #expect(try fixture.open(recoveryPoint: 20).epochs.entries.map(\.startOffset) == [0, 5])
    }

    @Test("a segment is rolled when its index is full")
    func rollByIndex() throws {
        let log = try self.fixture {
            $0.segmentIndexBytes = 24
            $0.indexIntervalBytes = 1
        }.open()
        for _ in 0..<8 { try log.append() }
        #expect(log.segmentCount > 2)
        #expect(try log.everything().count == 8)
    }

    @Test("records without a timestamp expire after the last append to their segment, however old that segment is")
    func withoutTimestamps() throws {
        let log = try self.fixture { $0.retentionMilliseconds = 1000 }.open()
        let written: Timestamp = 1_800_000_000_000
        _ = try log.appendAsLeader(BatchMaker.batch(count: 1, timestamp: .none), leaderEpoch: 0, now: written)
        #expect([written + 1000, written + 1001].map { log.expiredSegmentCount(now: $0, highWatermark: 1) } == [0, 1])
    }

    @Test("retention keeps at least the configured size and time, and all records above the high watermark")
    func expired() throws {
        let log = try self.fixture {
            $0.segmentBytes = 300
            $0.retentionMilliseconds = -1
        }.open()
        for index in 0..<12 { try log.append(1, timestamp: Timestamp(Int64(index) * 1000)) }
        #expect(log.segmentBaseOffsets == [0, 3, 6, 9])
        #expect(log.expiredSegmentCount(now: 1_000_000, highWatermark: 12) == 0)
        log.configuration.retentionBytes = log.size / 2
        #expect(log.expiredSegmentCount(now: 0, highWatermark: 12) == 2)
        #expect(log.expiredSegmentCount(now: 0, highWatermark: 5) == 1)
        log.configuration.retentionBytes = -1
        log.configuration.retentionMilliseconds = 1000
        #expect(log.expiredSegmentCount(now: 6001, highWatermark: 12) == 2)
        #expect(log.expiredSegmentCount(now: 1_000_000, highWatermark: 12) == 4)
        log.configuration.cleanupPolicy = .compact
        #expect(log.expiredSegmentCount(now: 1_000_000, highWatermark: 12) == 0)
    }

    @Test("deleted segments leave the log immediately and the disk after a delay; current reads continue")
    func delete() throws {
        let fixture = try self.fixture {
            $0.segmentBytes = 300
            $0.fileDeleteDelay = .seconds(60)
        }
        let log = try fixture.open()
        for _ in 0..<12 { try log.append() }
        let old = try log.read(from: 0, maxBytes: 1000, minOneBatch: true, endOffset: 12)
        try log.deleteSegments(2, now: 0)
        #expect(log.logStartOffset == 6)
        #expect(try log.everything().map(\.base) == [6, 7, 8, 9, 10, 11])
        #expect(throws: LogError(.offsetOutOfRange, "")) { try log.headers(from: 5) }
        let begin = Instant(nanoseconds: 0)
        #expect(log.takeRemovableFiles(now: begin) == nil)
        #expect(try fixture.fileNames.contains("00000000000000000000.log.deleted"))
        try #require(log.takeRemovableFiles(now: begin + .seconds(60))).perform()
        #expect(try fixture.fileNames.contains { $0.hasSuffix(".deleted") } == false)
        #expect(log.hasPendingDeletions == false)
        #expect(try old.bytes?.count == old.region?.count)
    }

    @Test("a log whose records have all expired continues at its end offset")
    func deleteAll() throws {
        let log = try self.fixture { $0.segmentBytes = 300 }.open()
        for _ in 0..<4 { try log.append() }
        try log.deleteSegments(log.segmentCount, now: 0)
        #expect(log.logStartOffset == 4)
        #expect(log.logEndOffset == 4)
        try log.append()
        #expect(try log.everything().map(\.base) == [4])
    }

    @Test("records deleted on request are not returned, and their segments are deleted")
    func deleteRecords() throws {
        let fixture = try self.fixture { $0.segmentBytes = 300 }
        let log = try fixture.open()
        for _ in 0..<7 { try log.append() }
        #expect(try log.advanceLogStart(to: 4))
        #expect(try log.advanceLogStart(to: 4) == false)
        #expect(throws: LogError(.offsetOutOfRange, "")) { try log.advanceLogStart(to: 8) }
        #expect(try log.headers(from: 4).first?.baseOffset == 4)
        #expect(log.expiredSegmentCount(now: 0, highWatermark: 7) == 1)
        #expect(try log.advanceLogStart(to: 7))
        #expect(log.expiredSegmentCount(now: 0, highWatermark: 7) == log.segmentCount)
        #expect(try fixture.open(logStartOffset: 4).logStartOffset == 4)
    }

    @Test("the first batch at or after a timestamp is found", arguments: [true, false])
    func byTime(reopened: Bool) throws {
        let fixture = try self.fixture { $0.segmentBytes = 300 }
        var log = try fixture.open()
        for index in 0..<10 { try log.append(1, timestamp: Timestamp(Int64(index) * 10)) }
        if reopened {
            try log.close()
            log = try fixture.open(recoveryPoint: 10, isClean: true)
        }
        for (timestamp, offset) in [(-5, 0), (0, 0), (1, 1), (30, 3), (55, 6), (90, 9)] as [(Int64, Int64)] {
            let found = try #require(try log.lookup(notOlderThan: Timestamp(timestamp)).perform())
            #expect(found == TimeLookup.Match(offset: Offset(offset), timestamp: Timestamp(offset * 10)))
        }
        #expect(try log.lookup(notOlderThan: 91).perform() == nil)
        #expect(try log.lookupNewest().perform()?.timestamp == 90)
        #expect(log.earliestOffset == TimestampedOffset(offset: 0, timestamp: .none, leaderEpoch: 0))
    }
}
