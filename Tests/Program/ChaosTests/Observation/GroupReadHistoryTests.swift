import Chaos
import Core
import Testing

struct GroupReadHistoryTests {
    private static func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    private func totals(_ change: (inout GroupReadHistory) -> Void) -> GroupTotals {
        var record = GroupReadHistory(memberCount: 2, partitionCount: 2)
        record.assigned(1, to: 0, in: 1)
        record.assigned(1, to: 1, in: 1)
        record.beginMeasuring(at: Self.at(0))
        change(&record)
        return record.totals(ends: [0: 20])
    }

    @Test("Records that were never read are skipped")
    func skippedRecords() {
        let totals = self.totals { record in
            record.read(0..<10, of: 0, at: Self.at(1))
            record.read(12..<18, of: 0, at: Self.at(2))
        }
        #expect(totals.received == 16)
        #expect(totals.skipped == 4)
        #expect(totals.readAgain == 0)
    }

    @Test("Records may be read again from the last commit on, but not before it")
    func repeatedRecords() {
        let totals = self.totals { record in
            record.read(0..<20, of: 0, at: Self.at(1))
            record.committed(10, of: 0)
            record.assigned(nil, to: 0, in: nil)
            record.assigned(1, to: 0, in: 2)
            record.read(10..<20, of: 0, at: Self.at(2))
            record.read(7..<12, of: 0, at: Self.at(3))
        }
        #expect(totals.skipped == 0)
        #expect(totals.readAgain == 3)
        #expect(totals.rebalances == 1)
    }

    @Test("Every record that is read again counts as repeated, also without a commit")
    func repetitionWithoutCommit() {
        var record = GroupReadHistory(memberCount: 1, partitionCount: 1)
        record.read(0..<10, of: 0, at: Self.at(1))
        record.read(10..<20, of: 0, at: Self.at(2))
        #expect(record.repeatedCount == 0)
        record.read(17..<25, of: 0, at: Self.at(3))
        #expect(record.repeatedCount == 3)
    }

    @Test("A pause ends with the next batch of the partition or with the measurement")
    func pauseEnds() {
        let totals = self.totals { record in
            record.read(0..<20, of: 0, at: Self.at(300))
            record.read(0..<1, of: 1, at: Self.at(100))
            record.endMeasuring(at: Self.at(450))
            record.read(1..<2, of: 1, at: Self.at(9000))
        }
        #expect(totals.longestPause == 0.35)
    }

    @Test("A group is stable when all partitions are assigned")
    func stableGroup() {
        var record = GroupReadHistory(memberCount: 2, partitionCount: 2)
        #expect(!record.isStable)
        record.assigned(2, to: 0, in: 1)
        #expect(record.isStable)
        #expect(!record.hasAllMembers)
        record.assigned(0, to: 1, in: 1)
        #expect(record.hasAllMembers)
        record.assigned(nil, to: 0, in: nil)
        #expect(!record.isStable)
    }
}
