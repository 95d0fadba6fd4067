import Chaos
import Core
import Testing

@testable import Simulation

/// What a loss excuses, and what is still checked.
struct ExcuseTests {
    @Test("A loss concerns the ids in its batches, and all ids if a batch is unknown")
    func lostBatches() {
        func entry(_ offset: Offset, _ id: UInt8) -> LostBatches.Entry {
            let digest = BatchDigest(baseOffset: offset, endOffset: offset + 1, epoch: 0, bytes: 0)
            return LostBatches.Entry(digest: digest, records: [0, id, 0])
        }
        func concerned(from start: Offset, to end: Offset) -> [UInt8] {
            let ids: [UInt8] = [7, 8, 9]
            let entries = [entry(0, 7), entry(1, 8), entry(3, 9)]
            return ids.filter { id in LostBatches.mayMatch(start..<end, among: entries) { $0.mayName([id]) } }
        }
        #expect(concerned(from: 1, to: 2) == [8])
        #expect(concerned(from: 1, to: 4) == [7, 8, 9])
        #expect(concerned(from: 3, to: 5) == [7, 8, 9])
    }

    @Test("The loss of one transactional id does not excuse the transactions of another")
    func otherTransactions() throws {
        var ledger = TransactionLedger()
        let number = ledger.begin(as: "a")
        ledger.write(1, in: number)
        ledger.decided(number, isCommitted: true)
        try ledger.check(offsets: [:], except: ["a"])
        #expect(throws: Violation.self) { try ledger.check(offsets: [:], except: ["b"]) }
    }

    @Test("The delivery of a lost record does not count for the next record at its offset")
    func reusedOffset() throws {
        var ledger = ShareLedger("jobs-0")
        let lost = ShareLedger.Record(offset: 5, epoch: 0)
        let now = Instant(nanoseconds: 0)
        let lock = ShareLedger.Lock(record: lost, deliveryCount: 1, epoch: 0, requestedAt: now, receivedAt: now)
        try ledger.received(lock) { _ in false }
        #expect(ledger.deliveryCount(of: lost) == 1)
        #expect(ledger.deliveryCount(of: ShareLedger.Record(offset: 5, epoch: 1)) == 0)
    }
}
