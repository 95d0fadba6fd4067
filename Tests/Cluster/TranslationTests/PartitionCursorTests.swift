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
        let first = TableRange(partition: 0, leaderEpoch: 9, start: nil, end: self.at(7, -1))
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
}
