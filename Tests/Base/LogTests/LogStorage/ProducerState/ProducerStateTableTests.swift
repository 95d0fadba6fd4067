import Core
import Log
import Testing
import Wire

@Suite("Producer state table")
struct ProducerStateTableTests {
    private func header(
        at offset: Offset, epoch: ProducerEpoch = 0, sequence: SequenceNumber, count: Int32 = 1,
        isTransactional: Bool = false, producer: ProducerID = 7
    ) -> RecordBatchHeader {
        RecordBatchHeader(
            baseOffset: offset, batchLength: 100, leaderEpoch: 0, crc: 0,
            attributes: RecordBatchAttributes(isTransactional: isTransactional), lastOffsetDelta: count - 1,
            baseTimestamp: 1000, maxTimestamp: 1000, producerID: producer, producerEpoch: epoch,
            baseSequence: sequence, recordCount: count)
    }

    @Test("sequence numbers wrap around to 0, within a batch and between batches")
    func wrap() {
        var table = ProducerStateTable()
        let first = self.header(at: 0, sequence: SequenceNumber(.max - 1), count: 4)
        #expect(table.check(first, origin: .client) == .accepted)
        #expect(table.update(first, end: nil) == nil)
        #expect(table[7]?.lastSequence == 1)
        #expect(table.check(first, origin: .client) == .duplicate(baseOffset: 0, lastOffset: 3, timestamp: 1000))
        #expect(table.check(self.header(at: 4, sequence: 2), origin: .client) == .accepted)
        _ = table.update(self.header(at: 4, sequence: 2, count: .max - 1), end: nil)
        #expect(table[7]?.lastSequence == SequenceNumber(.max))
        #expect(table.check(self.header(at: 9, sequence: 0), origin: .client) == .accepted)
        #expect(
            table.check(self.header(at: 9, sequence: 1), origin: .client) == .refused(.outOfOrderSequenceNumber))
    }

    @Test("the last five batches are recognized as duplicates, an earlier one is out of order")
    func fiveBatches() {
        var table = ProducerStateTable()
        for index in 0..<6 {
            _ = table.update(self.header(at: Offset(Int64(index)), sequence: SequenceNumber(Int32(index))), end: nil)
        }
        for index in 1..<6 {
            let offset = Offset(Int64(index))
            #expect(
                table.check(self.header(at: 6, sequence: SequenceNumber(Int32(index))), origin: .client)
                    == .duplicate(baseOffset: offset, lastOffset: offset, timestamp: 1000))
        }
        #expect(table.check(self.header(at: 6, sequence: 0), origin: .client) == .refused(.outOfOrderSequenceNumber))
    }

    @Test("a retry is recognized however many other producers have written since")
    func manyProducers() {
        var table = ProducerStateTable()
        for id: Int64 in 0..<30_000 {
            _ = table.update(self.header(at: Offset(id), sequence: 0, producer: ProducerID(id)), end: nil)
        }
        #expect(
            table.check(self.header(at: 30_000, sequence: 0, producer: 0), origin: .client)
                == .duplicate(baseOffset: 0, lastOffset: 0, timestamp: 1000))
    }

    @Test("the unstable offsets follow many overlapping transactions that end in any order", arguments: 0..<5)
    func overlappingTransactions(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        var table = ProducerStateTable()
        var open: [ProducerID: Offset] = [:]
        var ended: [(first: Offset, marker: Offset)] = []
        let end = TransactionEnd(isAbort: false, coordinatorEpoch: 0, timestamp: 1000)
        for position: Int64 in 0..<2000 {
            let (offset, producer) = (Offset(position), ProducerID(Int64.random(in: 0..<40, using: &random)))
            let header = self.header(at: offset, sequence: 0, isTransactional: true, producer: producer)
            if let first = open.removeValue(forKey: producer) {
                _ = table.update(header, end: end)
                ended.append((first, offset))
            } else {
                _ = table.update(header, end: nil)
                open[producer] = offset
            }
            if Int.random(in: 0..<10, using: &random) == 0 {
                let highWatermark = Offset(position - 20)
                table.highWatermarkAdvanced(to: highWatermark)
                ended.removeAll { $0.marker < highWatermark }
            }
            let firsts: [Offset] = Array(open.values) + ended.map(\.first)
            #expect(table.firstUndecidedOffset == open.values.min())
            #expect(table.firstUnstableOffset == firsts.min())
        }
    }

    @Test("a new epoch starts at 0 and fences the old one; an unknown producer can start with any number")
    func epochs() {
        var table = ProducerStateTable()
        #expect(table.check(self.header(at: 0, epoch: 3, sequence: 50), origin: .client) == .accepted)
        _ = table.update(self.header(at: 0, epoch: 3, sequence: 50), end: nil)
        #expect(
            table.check(self.header(at: 1, epoch: 4, sequence: 51), origin: .client)
                == .refused(.outOfOrderSequenceNumber))
        #expect(table.check(self.header(at: 1, epoch: 4, sequence: 0), origin: .client) == .accepted)
        _ = table.update(self.header(at: 1, epoch: 4, sequence: 0), end: nil)
        #expect(
            table.check(self.header(at: 2, epoch: 3, sequence: 51), origin: .client)
                == .refused(.invalidProducerEpoch))
    }

    @Test("a batch without a producer id only changes the end offset")
    func notIdempotent() {
        var table = ProducerStateTable()
        let header = self.header(at: 0, epoch: -1, sequence: -1, count: 10, producer: -1)
        #expect(table.check(header, origin: .client) == .accepted)
        _ = table.update(header, end: nil)
        #expect(table == ProducerStateTable(endOffset: 10))
    }

    @Test("producers with an open transaction do not expire")
    func expiry() {
        var table = ProducerStateTable()
        _ = table.update(self.header(at: 0, sequence: 0, producer: 1), end: nil)
        _ = table.update(self.header(at: 1, sequence: 0, isTransactional: true, producer: 2), end: nil)
        table.removeExpired(now: 1999, expirationMs: 1000)
        #expect(table.producerCount == 2)
        table.removeExpired(now: 2000, expirationMs: 1000)
        #expect(table.entries.map(\.id) == [2])
        #expect(table.firstUndecidedOffset == 1)
    }

    @Test("deleting records removes completed transactions below the log start offset")
    func logStart() {
        var table = ProducerStateTable()
        _ = table.update(self.header(at: 0, sequence: 0, isTransactional: true), end: nil)
        let end = TransactionEnd(isAbort: false, coordinatorEpoch: 0, timestamp: 1000)
        _ = table.update(self.header(at: 1, sequence: -1, isTransactional: true), end: end)
        #expect(table.firstUnstableOffset == 0)
        table.logStartAdvanced(to: 20)
        #expect(table.firstUnstableOffset == nil)
        #expect(table.endOffset == 20)
    }

    @Test("a client's batch can start a transaction only after the coordinator has verified it")
    func admission() {
        var table = ProducerStateTable()
        let first = self.header(at: 0, sequence: 0, isTransactional: true)
        #expect(table.check(first, origin: .client, admission: .missing) == .refused(.invalidTxnState))
        #expect(table.check(first, origin: .client, admission: .notRequired) == .accepted)
        for raisesEpoch in [true, false] {
            #expect(table.check(first, origin: .client, admission: .confirmed(raisesEpoch: raisesEpoch)) == .accepted)
        }
        _ = table.update(first, end: nil)
        let next = self.header(at: 1, sequence: 1, isTransactional: true)
        #expect(table.check(next, origin: .client, admission: .missing) == .accepted)
        let plain = self.header(at: 1, sequence: 1)
        #expect(table.check(plain, origin: .client, admission: .missing) == .refused(.invalidTxnState))
        let end = TransactionEnd(isAbort: false, coordinatorEpoch: 0, timestamp: 1000)
        _ = table.update(self.header(at: 1, epoch: 1, sequence: -1, isTransactional: true), end: end)
        // The late batch is rejected because of its epoch, or because of the missing verification.
        #expect(table.check(next, origin: .client, admission: .missing) == .refused(.invalidProducerEpoch))
        let late = self.header(at: 2, epoch: 1, sequence: 0, isTransactional: true)
        #expect(table.check(late, origin: .client, admission: .missing) == .refused(.invalidTxnState))
    }

    @Test("a marker ends its own producer's transaction where a damaged snapshot lets two begin at one offset")
    func sameFirstOffset() {
        let entry = ProducerEntry(epoch: 0, lastTimestamp: 1000, transactionFirstOffset: 3)
        var table = ProducerStateTable([(id: 7, entry: entry), (id: 8, entry: entry)], endOffset: 10)
        let end = TransactionEnd(isAbort: true, coordinatorEpoch: 0, timestamp: 1000)
        for (producer, offset) in [(7, 10), (8, 11)] as [(ProducerID, Offset)] {
            let aborted = table.update(self.header(at: offset, sequence: .none, producer: producer), end: end)
            #expect(aborted?.producerID == producer)
        }
        #expect(table.firstUndecidedOffset == nil)
    }

    @Test("with an epoch for each transaction, an unknown producer must start at 0")
    func firstSequence() {
        let table = ProducerStateTable()
        let first = self.header(at: 0, sequence: 5, isTransactional: true)
        #expect(
            table.check(first, origin: .client, admission: .confirmed(raisesEpoch: true))
                == .refused(.outOfOrderSequenceNumber))
        #expect(table.check(first, origin: .client, admission: .confirmed(raisesEpoch: false)) == .accepted)
    }
}
