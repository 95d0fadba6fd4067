import Core
import Testing
import Wire

@testable import Broker

struct DoubtfulRetryTests {
    private func header(_ first: Timestamp, _ last: Timestamp, _ type: TimestampType = .logAppendTime)
        -> RecordBatchHeader
    {
        RecordBatchHeader(
            baseOffset: 0, batchLength: 100, leaderEpoch: 0, crc: 0,
            attributes: RecordBatchAttributes(timestampType: type), lastOffsetDelta: 0,
            baseTimestamp: first, maxTimestamp: last, recordCount: 1)
    }

    private func verdict(_ header: RecordBatchHeader, stored: RecordBatchHeader? = nil) -> DoubtfulRetry.Verdict {
        DoubtfulRetry(header: header, offset: 0, storedAt: 0).verdict(stored: stored)
    }

    @Test("The stored create times decide, whatever the brokers' clocks say")
    func storedHeader() {
        #expect(self.verdict(self.header(3_600_000, 3_600_001), stored: self.header(3_600_000, 0)) == .retry)
        #expect(self.verdict(self.header(1, 1), stored: self.header(0, 0)) == .otherBatch)
        #expect(self.verdict(self.header(0, 1, .createTime), stored: self.header(0, 0)) == .retry)
        #expect(self.verdict(self.header(0, 1, .createTime), stored: self.header(0, 0, .createTime)) == .otherBatch)
    }

    @Test("A header that compaction or truncation has changed, or that has no create time, proves nothing")
    func unusableHeader() {
        var later = self.header(0, 0)
        later.baseOffset = 1
        var emptied = self.header(0, 0)
        emptied.recordCount = 0
        var replaced = self.header(0, 0)
        replaced.producerID = 7
        for stored in [later, emptied, replaced, self.header(.none, 0)] {
            #expect(self.verdict(self.header(1, 1), stored: stored) == .unknown)
        }
    }

    @Test("Without the stored header, a batch is not a retry if it is newer than the stored batch or very late")
    func times() {
        #expect(self.verdict(self.header(5000, 900_000)) == .unknown)
        #expect(self.verdict(self.header(5001, 6000)) == .otherBatch)
        #expect(self.verdict(self.header(0, 900_001)) == .otherBatch)
        #expect(self.verdict(self.header(60_000, 30_000)) == .unknown)
        #expect(self.verdict(self.header(1, 1, .createTime)) == .otherBatch)
    }
}
