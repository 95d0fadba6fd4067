import Core
import Replicas
import Testing

@testable import Simulation

struct RowComparisonTests {
    private typealias Row = RecordLedger.Row

    private func row(_ offset: Offset, key: UInt64, epoch: LeaderEpoch = 0) -> Row {
        Row(record: KeyedLog.Record(offset: offset, key: key, value: 1), epoch: epoch)
    }

    /// For a table at the end of a log with these records.
    private func comparison(_ rows: [Row], forks: [LogFork] = []) -> RowComparison {
        var log = BatchList()
        var ledger = RecordLedger()
        for row in rows {
            let offset = row.record.offset
            log.append(BatchDigest(baseOffset: offset, endOffset: offset + 1, epoch: row.epoch, bytes: 0))
            ledger.add(row)
        }
        return RowComparison(
            end: log.endOffset, epoch: rows.last?.epoch ?? 0, log: log, claimedEnd: log.endOffset, forks: forks,
            ledger: ledger)
    }

    @Test("A record that was not observed excuses only its own offset")
    func gap() {
        let rows = [self.row(0, key: 1), self.row(1, key: 2), self.row(2, key: 3)]
        let check = self.comparison([rows[0], rows[2]])
        #expect(check.isPartial)
        #expect(check.difference(of: rows, isKeyed: false, lostCount: 0) == nil)
        #expect(check.difference(of: [rows[2]], isKeyed: false, lostCount: 0) == "lacks \(rows[0])")
    }

    @Test("A lost marker is not taken for an unknown tombstone", arguments: [false, true])
    func lostMarker(isMarker: Bool) {
        var lost = BatchDigest(baseOffset: 1, endOffset: 2, epoch: 0, bytes: 0)
        lost.isMarker = isMarker
        var committed = BatchList()
        committed.append(BatchDigest(baseOffset: 0, endOffset: 1, epoch: 0, bytes: 0))
        committed.append(lost)
        let leader = PartitionFigures(
            id: TopicIDPartition(topicID: TopicID(KafkaUUID(high: 1, low: 2)), partition: 0),
            name: TopicPartition(topic: "log", partition: 0), role: .leader, leaderEpoch: 1, partitionEpoch: 1,
            logStartOffset: 0, logEndOffset: 1, recoveryPoint: 0, compactedEnd: 0, highWatermark: 1, isr: [],
            followers: [], epochs: [], isLogFailed: false)
        var fork = LogFork(epoch: 1, isAllowed: true, committedEnd: 2)
        fork.settle(by: leader, committed: committed, storedEnd: 0)
        let check = self.comparison([self.row(0, key: 1)], forks: [fork])
        let isRefused: Bool = check.difference(of: [], isKeyed: true, lostCount: 1) != nil
        #expect(isRefused == isMarker)
    }

    @Test(
        "A transaction that is open at a fork may lack rows, but has none if it is aborted", arguments: [false, true])
    func lostOutcome(isAbort: Bool) {
        let row = self.row(0, key: 1)
        var ledger = RecordLedger()
        ledger.add(row)
        var batch = BatchDigest(baseOffset: 0, endOffset: 1, epoch: 0, bytes: 0)
        batch.isTransactional = true
        var marker = BatchDigest(baseOffset: 1, endOffset: 2, epoch: 1, bytes: 0)
        marker.isMarker = true
        marker.isAbort = isAbort
        var log = BatchList()
        log.append(batch)
        log.append(marker)
        let fork = LogFork(cutAt: 1, epoch: 1, committedEnd: 2)
        let check = RowComparison(end: 2, epoch: 1, log: log, claimedEnd: 2, forks: [fork], ledger: ledger)
        let isRefused: Bool = check.difference(of: [row], isKeyed: false, lostCount: 0) != nil
        #expect(isRefused == isAbort)
        #expect(check.difference(of: [], isKeyed: false, lostCount: 0) == nil)
    }

    @Test("Several forks excuse no repeat, no low count, and no old row in place of one that was never lost")
    func severalForks() {
        let (old, new) = (self.row(0, key: 1), self.row(1, key: 2, epoch: 3))
        let (kept, replaced) = (self.row(1, key: 3), self.row(2, key: 2))
        let epochs: [LeaderEpoch] = [1, 2, 3]
        let check = self.comparison([old, new], forks: epochs.map { LogFork(cutAt: 1, epoch: $0, committedEnd: 3) })
        let repeated = check.difference(of: [old, new, kept, kept], isKeyed: false, lostCount: 2)
        let counted = check.difference(of: [old, new, kept, replaced], isKeyed: false, lostCount: 1)
        let ordered = check.difference(of: [old, replaced], isKeyed: true, lostCount: 2)
        #expect(repeated == "has \(kept) twice")
        #expect(counted == "keeps 2 lost rows, but reports 1")
        #expect(ordered == "has \(replaced) in place of \(new)")
    }

    @Test("The row of a lost record needs a report, and a later upsert must replace it")
    func lostRecords() {
        let (old, new) = (self.row(0, key: 1), self.row(1, key: 2, epoch: 1))
        let (kept, replaced) = (self.row(1, key: 1), self.row(2, key: 2))
        let check = self.comparison([old, new], forks: [LogFork(cutAt: 1, epoch: 1, committedEnd: 3)])
        func difference(_ rows: [Row], lostCount: Int64 = 2) -> String? {
            check.difference(of: rows, isKeyed: true, lostCount: lostCount)
        }
        #expect(difference([kept, new]) == nil)
        #expect(difference([kept, new], lostCount: 0) == "must not have \(kept)")
        #expect(difference([kept, replaced]) == "has \(replaced) in place of \(new)")
        #expect(difference([kept]) == "lacks \(new)")
    }
}
