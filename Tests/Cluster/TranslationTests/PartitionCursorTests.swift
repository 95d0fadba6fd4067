import ApusCore
import Tables
import Testing
import Translation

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
        first.end.gapsEnd = 100
        #expect(self.open(nil, logStart: 7, [:]).range == first)
        #expect(self.open(first.end, logStart: 7, [:]).range == nil)
        #expect(self.open(self.at(8, 1), [1: self.at(10, 1)]).range == nil)
    }

    @Test("a table goes on after retention has passed it, and counts the loss") func skips() {
        let start = self.at(8, 1)
        let expected = TableRange(partition: 0, leaderEpoch: 9, start: start, end: self.at(30, -1), skippedCount: 22)
        #expect(self.open(start, logStart: 30, [1: self.at(30, 1)]).range == expected)
    }

    @Test("offsets that are used again are read again, but records that return are not") func diverges() throws {
        var cursor = self.open(self.at(10, 1), [1: self.at(5, 1)])
        #expect(cursor.offset.rawValue == 5)
        cursor.advance(to: 8, epoch: 2)
        let range = try #require(cursor.range)
        #expect(range.divergedCount == 5)
        #expect(range.end == self.at(8, 2, self.at(10, 1)))
        let returned = self.open(range.end, [1: self.at(12, 1), 2: self.at(12, 1)])
        #expect(returned.offset.rawValue == 10)
    }

    @Test("a leader that never saw the position's epoch begins where the table left the common one") func missedEpochs()
    {
        let end = self.at(10, 1)
        let cursor = self.open(self.at(8, 3, self.at(7, 2), self.at(5, 1)), [1: end, 2: end, 3: end])
        #expect(cursor.offset.rawValue == 5)
        #expect(cursor.range?.divergedCount == 3)
    }

    @Test("a shortened range forgets the epochs and the skips after its end") func shortens() {
        let start = self.at(2, 1)
        var cursor = self.open(start, [1: self.at(10, 1)])
        cursor.advance(to: 10, epoch: 1)
        cursor.skip(Offset(10)..<Offset(20), epoch: 2)
        cursor.shorten(after: 4, epoch: 1)
        #expect(cursor.range == TableRange(partition: 0, leaderEpoch: 9, start: start, end: self.at(5, 1)))
    }

    @Test("a gap that may be older than the table, or copied by a mirror, counts only after the hold") func gaps() {
        func skipped(gapsEnd: Offset, isMirror: Bool = false, overdueEnd: Offset = 0) -> Int64? {
            var log = PartitionCursor.Log(leaderEpoch: 1, offsets: Offset(0)..<Offset(100), epochEnds: [:])
            log.isMirror = isMirror
            log.overdueEnd = overdueEnd
            var start = self.at(10, 1)
            start.gapsEnd = gapsEnd
            var cursor = PartitionCursor(0, from: start, to: 100, in: log)
            cursor.advance(to: 20, epoch: 1, foundCount: 1)
            return cursor.range?.skippedCount
        }
        let counts: [Int64?] = [
            skipped(gapsEnd: 0), skipped(gapsEnd: 15), skipped(gapsEnd: 20), skipped(gapsEnd: 0, isMirror: true),
            skipped(gapsEnd: 20, overdueEnd: 20),
        ]
        let expected: [Int64?] = [9, 4, 0, 0, 9]
        #expect(counts == expected)
    }
}
