import Core
import Testing

@testable import Tables

@Suite struct PartitionCursorTests {
    private func at(_ offset: Offset, _ epoch: LeaderEpoch, _ earlier: TablePosition...) -> TablePosition {
        var position = TablePosition(offset: offset, epoch: epoch)
        position.earlier = earlier
        return position
    }

    private func open(_ start: TablePosition?, logStart: Offset = 0, _ ends: [LeaderEpoch: TablePosition])
        -> PartitionCursor
    {
        let log = PartitionCursor.Log(leaderEpoch: 9, offsets: logStart..<Offset(100), epochEnds: ends)
        return PartitionCursor(0, from: start, to: 100, in: log)
    }

    @Test("a new table begins at the log start, and an idle one proposes nothing") func beginning() {
        var first = TableRange(partition: 0, leaderEpoch: 9, start: nil, end: self.at(7, -1))
        first.end.gapsEnd = 1
        first.end.epochMax = 9
        first.lacksRecords = true
        #expect(self.open(nil, logStart: 7, [:]).range == first)
        #expect(self.open(first.end, logStart: 7, [:]).range == nil)
        #expect(self.open(self.at(8, 1), [1: self.at(10, 1)]).range == nil)
    }

    @Test("a table goes on after retention has passed it, and counts the loss") func skips() {
        let start = self.at(8, 1)
        var expected = TableRange(partition: 0, leaderEpoch: 9, start: start, end: self.at(30, -1), skippedCount: 22)
        expected.end.epochMax = 9
        expected.lacksRecords = true
        #expect(self.open(start, logStart: 30, [1: self.at(30, 1)]).range == expected)
    }

    @Test("offsets that are used again are read again, but records that return are not") func diverges() throws {
        var cursor = self.open(self.at(10, 1), [1: self.at(5, 1)])
        #expect(cursor.offset.rawValue == 5)
        cursor.advance(to: 8, epoch: 2)
        let range = try #require(cursor.range)
        #expect(range.divergedCount == 5)
        var end = self.at(8, 2, self.at(5, 1))
        end.abandoned = [self.at(10, 1)]
        #expect(range.end == end)
        let returned = self.open(range.end, [1: self.at(12, 1), 2: self.at(12, 1)])
        #expect(returned.offset.rawValue == 10)
        #expect(returned.range?.divergedCount == 3)
        let again = self.open(returned.range?.end, [1: self.at(5, 1), 2: self.at(9, 2)])
        #expect(again.offset.rawValue == 8)
        #expect(again.range?.divergedCount == 5)
    }

    @Test("records that return after many epochs are not read again, and the counts stay upper bounds")
    func lateReturn() throws {
        var cursor = self.open(self.at(50, 1), [1: self.at(5, 1)])
        var ends: [LeaderEpoch: TablePosition] = [1: self.at(60, 1)]
        for number in Int32(2)...7 {
            cursor.advance(to: cursor.offset + 1, epoch: LeaderEpoch(number))
            ends[LeaderEpoch(number)] = self.at(60, 1)
        }
        let reopened = self.open(cursor.range?.end, ends)
        let range = try #require(reopened.range)
        #expect(range.end.offset.rawValue == 50)
        #expect(range.divergedCount == 11)
        #expect(range.skippedCount == 7)
    }

    /// A cursor in a log from 3 to 100 that has epoch 1 up to `shared`, for a table that has read that epoch up to 10.
    private func truncated(at shared: Offset, _ change: (inout PartitionCursor.Log) -> Void = { _ in })
        -> PartitionCursor
    {
        let ends: [LeaderEpoch: TablePosition] = [1: self.at(shared, 1)]
        var log = PartitionCursor.Log(leaderEpoch: 9, offsets: min(shared, Offset(3))..<Offset(100), epochEnds: ends)
        log.allowsCuts = true
        log.stableEnd = 100
        change(&log)
        return PartitionCursor(0, from: self.at(10, 1, self.at(2, 0)), to: 100, in: log)
    }

    @Test("a truncation removes its rows and leaves nothing to report, and records that return are read again")
    func cuts() throws {
        let cursor = self.truncated(at: 7)
        let range = try #require(cursor.range)
        #expect(cursor.cut == TableCut(partition: 0, offset: 7, keptEpoch: nil))
        #expect(range.isCut)
        #expect(range.divergedCount == 0)
        #expect(range.end == self.at(7, 1, self.at(2, 0)))
        #expect(self.open(range.end, [1: self.at(12, 1)]).offset.rawValue == 7)
        #expect(self.truncated(at: 10).cut == nil)
    }

    @Test("a cut goes back to the transactions that have lost their commit, and with upserts to the log start")
    func earlierCuts() {
        let cursors: [PartitionCursor] = [
            self.truncated(at: 7) { $0.stableEnd = 6 },
            self.truncated(at: 7) { $0.abortedStart = Offset(5) },
            self.truncated(at: 7) { $0.isKeyed = true },
        ]
        let offsets: [Int64] = cursors.compactMap { $0.cut?.offset.rawValue }
        let positions: [Int64] = cursors.map { $0.offset.rawValue }
        // The rows that lost upserts have replaced below the log start cannot return.
        let counts: [Int64] = cursors.compactMap { $0.range?.divergedCount }
        #expect(offsets == [6, 5, 3])
        #expect(positions == offsets)
        #expect(counts == [0, 0, 3])
    }

    @Test("a second truncation is noticed if it loses only markers above the first cut") func secondCut() throws {
        let highWatermark: TablePosition = self.at(8, 1)
        let first = self.truncated(at: 8) { log in
            log.stableEnd = 5
            log.highWatermark = highWatermark
        }
        let end: TablePosition = try #require(first.range).end
        let ends: [LeaderEpoch: TablePosition] = [1: self.at(6, 1)]
        var log = PartitionCursor.Log(leaderEpoch: 10, offsets: Offset(3)..<Offset(100), epochEnds: ends)
        log.allowsCuts = true
        log.stableEnd = 4
        let second = PartitionCursor(0, from: end, to: 4, in: log)
        #expect(second.cut == TableCut(partition: 0, offset: 4, keptEpoch: nil))
    }

    @Test("the rows of a log that was lost as a whole stay, also in later cuts") func wholeLoss() throws {
        let ends: [LeaderEpoch: TablePosition] = [1: self.at(0, 1), 2: self.at(4, 2)]
        var log = PartitionCursor.Log(leaderEpoch: 9, offsets: Offset(0)..<Offset(100), epochEnds: ends)
        log.allowsCuts = true
        log.stableEnd = 100
        var first = PartitionCursor(0, from: self.at(10, 1), to: 100, in: log)
        #expect(first.cut == nil)
        first.advance(to: 6, epoch: 2)
        let second = PartitionCursor(0, from: first.range?.end, to: 100, in: log)
        let cut: TableCut = try #require(second.cut)
        let found: [Bool] = [cut.removes(3, in: 2), cut.removes(4, in: 2), cut.removes(4, in: 1)]
        #expect(found == [false, true, false])
    }

    @Test("a table that has read nothing yet notices that a restore has reused the offsets below it") func restored() {
        let start = self.open(nil, logStart: 30, [:]).range?.end
        #expect(self.open(start, [9: self.at(30, 8)]).range == nil)
        #expect(self.open(start, [9: self.at(0, 9)]).offset.rawValue == 0)
    }

    @Test("a leader that never saw the position's epoch begins where the table left the common one") func missedEpochs()
    {
        let end = self.at(10, 1)
        let cursor = self.open(self.at(8, 3, self.at(7, 2), self.at(5, 1)), [1: end, 2: end, 3: end])
        #expect(cursor.offset.rawValue == 5)
        #expect(cursor.range?.divergedCount == 3)
    }

    @Test("epochs are comparable up to the first leap of a rival recovery") func comparableEpochs() {
        var position = self.at(10, 1)
        position.plans = ["a.1", "b.1"]
        position.readerEpoch = 200_003
        func limit(_ plans: [String], _ epoch: LeaderEpoch) -> Int32 {
            position.comparableEpochMax(plans: plans, leaderEpoch: epoch).rawValue
        }
        #expect(limit(["a.1", "b.1", "c.1"], 300_004) == Int32.max)
        #expect(limit([], 300_004) == Int32.max)
        #expect(limit(["a.1", "b.2"], 200_002) == 199_999)
        #expect(limit(["a.1", "c.1"], 300_004) == 199_999)
        #expect(limit(["c.1"], 100_002) == 99_999)
    }

    @Test("the offsets that a rival recovery has used are read again, also after an empty round") func rival() throws {
        func resume(_ start: TablePosition, plan: String, end: TablePosition) -> PartitionCursor {
            let ends: [LeaderEpoch: TablePosition] = [1: self.at(5, 1), 100_002: end]
            var log = PartitionCursor.Log(leaderEpoch: 100_002, offsets: Offset(0)..<Offset(20), epochEnds: ends)
            log.plans = [plan]
            return PartitionCursor(0, from: start, to: 20, in: log)
        }
        var first = resume(self.at(5, 1), plan: "a.1", end: self.at(20, 100_002))
        first.advance(to: 10, epoch: 100_002)
        let read = try #require(first.range)
        let second = resume(read.end, plan: "b.1", end: self.at(5, 1))
        let rewound = try #require(second.range)
        #expect(rewound.divergedCount == 5)
        let third = resume(rewound.end, plan: "b.1", end: self.at(20, 100_002))
        #expect(third.offset.rawValue == 5)
        #expect(third.range == nil)
    }

    @Test("after a further leap, a log without the last batch is doubted once, and counts no loss") func unnamedRival()
        throws
    {
        func resume(_ start: TablePosition?, logStart: Offset = 0, stableEnd: Offset = 10, isCloud: Bool = false)
            -> PartitionCursor
        {
            var log = PartitionCursor.Log(leaderEpoch: 200_003, offsets: logStart..<Offset(10), epochEnds: [:])
            log.stableEnd = stableEnd
            log.isCloud = isCloud
            return PartitionCursor(0, from: start, to: stableEnd, in: log)
        }
        var start = self.at(10, 100_002, self.at(4, 1))
        start.readerEpoch = 100_002
        start.lastBatch = TableBatch(offset: 8, epoch: 100_002, crc: 7)
        for crc: UInt32 in [7, 8] {
            var cursor = resume(start)
            #expect(!cursor.isAtEnd)
            cursor.verify(found: TableBatch(offset: 8, epoch: 100_002, crc: crc))
            let range = try #require(cursor.range)
            #expect(range.skippedCount == 0)
            #expect(range.divergedCount == 0)
            let expected: Int64 = crc == 7 ? 0 : 6
            #expect(range.doubtedCount == expected)
            let next = resume(range.end)
            #expect(next.isAtEnd)
            #expect(next.range == nil)
        }
        var early = resume(start, stableEnd: 8)
        early.verify(found: nil)
        #expect(early.range == nil)
        let expired = resume(start, logStart: 10)
        #expect(expired.range?.skippedCount == 0)
        #expect(expired.range?.doubtedCount == 6)
        let cloud = resume(start, logStart: 10, isCloud: true)
        #expect(cloud.range == nil)
    }

    @Test("a lost marker beyond the position is reported once") func lostMarker() throws {
        var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(10), epochEnds: [:])
        log.highWatermark = self.at(10, 1)
        var first = PartitionCursor(0, from: self.at(0, 1), to: 4, in: log)
        first.noteTransaction()
        first.advance(to: 4, epoch: 1)
        var second = self.open(first.range?.end, [1: self.at(10, 1)])
        #expect(second.range == nil)
        second.advance(to: 5, epoch: 1)
        let third = self.open(second.range?.end, [1: self.at(7, 1)])
        let lost = try #require(third.range)
        #expect(lost.divergedCount == 3)
        #expect(lost.end == self.at(5, 1))
    }

    @Test("a shortened range forgets the epochs and the skips after its end") func shortens() {
        let start = self.at(2, 1)
        var cursor = self.open(start, [1: self.at(10, 1)])
        cursor.advance(to: 10, epoch: 1)
        cursor.skip(Offset(10)..<Offset(20), epoch: 2)
        cursor.shorten(after: 4, epoch: 1)
        #expect(cursor.range == TableRange(partition: 0, leaderEpoch: 9, start: start, end: self.at(5, 1)))
    }

    /// A round from `start` that finds one record below `end`, in a log that ends at 100.
    private func round(from start: TablePosition?, to end: Offset, compactedEnd: Offset, isMirror: Bool = false)
        -> TableRange?
    {
        var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(100), epochEnds: [:])
        log.isMirror = isMirror
        log.hold = Interval.seconds(1)
        log.compactedEnd = compactedEnd
        var cursor = PartitionCursor(0, from: start, to: 100, in: log)
        cursor.noteCompaction(upTo: compactedEnd)
        cursor.advance(to: end, epoch: 1, foundCount: 1)
        return cursor.range
    }

    @Test("a range tells a rebuild whether the log has all records, and whether it has more") func rebuilds() {
        let whole = self.round(from: nil, to: 10, compactedEnd: 0)
        let compacted = self.round(from: nil, to: 100, compactedEnd: 50)
        let later = self.round(from: whole?.end, to: 20, compactedEnd: 10)
        let ranges: [TableRange] = [whole, compacted, later].compactMap { $0 }
        #expect(ranges.map { $0.lacksRecords } == [false, true, false])
        #expect(ranges.map { $0.isAtLogEnd } == [false, true, false])
    }

    /// A round of a keyed table that finds one record below `end`. Its leader learns of `compactedEnd` with the read.
    private func keyedRound(from start: TablePosition?, to end: Offset, compactedEnd: Offset, holdChange: Int64 = 0)
        -> PartitionCursor
    {
        var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(100), epochEnds: [:])
        log.isKeyed = true
        log.hold = Interval.seconds(1)
        log.holdChange = holdChange
        var cursor = PartitionCursor(0, from: start, to: 100, in: log)
        cursor.noteCompaction(upTo: compactedEnd)
        cursor.advance(to: end, epoch: 1, foundCount: 1)
        return cursor
    }

    @Test("a keyed table passes the gaps that are older than its first row", arguments: [false, true])
    func keyedBackfill(wasEmpty: Bool) {
        let first = self.keyedRound(from: wasEmpty ? self.at(0, -1) : nil, to: 10, compactedEnd: 50)
        // Another leader has compacted further.
        let second = self.keyedRound(from: first.range?.end, to: 50, compactedEnd: 60)
        let beyond = self.keyedRound(from: second.range?.end, to: 60, compactedEnd: 60)
        let switched = self.keyedRound(from: first.range?.end, to: 20, compactedEnd: 50, holdChange: 7)
        let stops: [Bool] = [first, second, beyond, switched].map { $0.lacksChanges }
        let counts: [Int64] = [first, second].compactMap { $0.range?.skippedCount }
        #expect(stops == [false, false, true, true])
        #expect(counts == [0, 0])
    }

    @Test("a keyed table stops at old gaps after it has read from a replica without them") func uncompactedReplica() {
        let first = self.keyedRound(from: nil, to: 10, compactedEnd: 50)
        let second = self.keyedRound(from: first.range?.end, to: 11, compactedEnd: 0)
        let third = self.keyedRound(from: second.range?.end, to: 20, compactedEnd: 50)
        #expect(third.lacksChanges)
    }

    @Test("a backfill counts gaps only if compaction has advanced since it began") func backfillGaps() {
        let first = self.round(from: nil, to: 10, compactedEnd: 50)
        let held = self.round(from: first?.end, to: 100, compactedEnd: 50)
        let passed = self.round(from: first?.end, to: 20, compactedEnd: 60)
        let ranges: [TableRange] = [first, held, passed].compactMap { $0 }
        let counts: [Int64] = ranges.map(\.skippedCount)
        let ends: [Int64] = ranges.map(\.end.gapsEnd.rawValue)
        #expect(counts == [0, 0, 9])
        #expect(ends == [50, 0, 50])
    }

    @Test("after a lapse of the hold, a leader that has compacted nothing counts gaps until it catches up")
    func lapsedHold() {
        var hold = Interval.milliseconds(50)
        func read(from start: TablePosition?, to end: Offset, at time: Timestamp, change: Int64 = 7) -> TableRange? {
            var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(100), epochEnds: [:])
            log.isMirror = true
            log.hold = hold
            log.time = time
            log.holdChange = change
            log.stableEnd = 40
            var cursor = PartitionCursor(0, from: start, to: end, in: log)
            cursor.advance(to: end, epoch: 1, foundCount: 1)
            return cursor.range
        }
        let first = read(from: nil, to: 10, at: 100)
        let held = read(from: first?.end, to: 20, at: 149)
        let overdue = read(from: held?.end, to: 30, at: 150)
        let caughtUp = read(from: overdue?.end, to: 40, at: 151)
        let later = read(from: caughtUp?.end, to: 50, at: 200)
        let counts: [Int64] = [first, held, overdue, caughtUp, later].compactMap { $0?.skippedCount }
        #expect(counts == [0, 0, 9, 9, 0])
        let switched = read(from: first?.end, to: 20, at: 101, change: 8)
        #expect(switched?.skippedCount == 9)
        hold = Interval.milliseconds(500)
        let raised = read(from: first?.end, to: 20, at: 149)
        let extended = read(from: raised?.end, to: 30, at: 599)
        let tooLate = read(from: first?.end, to: 20, at: 150)
        let raisedCounts: [Int64] = [raised, extended, tooLate].compactMap { $0?.skippedCount }
        #expect(raisedCounts == [0, 0, 9])
    }

    @Test("copied gaps count only if compaction has passed the table, also after a promotion") func mirrorGaps() {
        var start = self.at(10, 1)
        start.heldSince = Timestamp(0)
        let own = self.round(from: start, to: 20, compactedEnd: 10)
        let copied = self.round(from: start, to: 20, compactedEnd: 10, isMirror: true)
        let promoted = self.round(from: copied?.end, to: 30, compactedEnd: 20)
        let passed = self.round(from: start, to: 20, compactedEnd: 15, isMirror: true)
        let counts: [Int64] = [own, copied, promoted, passed].compactMap { $0?.skippedCount }
        #expect(counts == [9, 0, 0, 9])
    }
}
