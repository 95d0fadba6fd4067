import Coordination
import Core
import Testing

struct HangingTransactionWatchTests {
    private typealias Verdict = HangingTransactionWatch.Verdict

    private func late(_ partition: TopicPartition, at offset: Offset, written: Timestamp = 1000) -> LateTransaction {
        LateTransaction(
            partition: partition, producer: .of(7, 0), coordinatorEpoch: 0, firstOffset: offset, lastWrittenAt: written)
    }

    /// One check with the result of the search.
    private func look(
        _ watch: inout HangingTransactionWatch, at transaction: LateTransaction, isKnown: Bool?, now: Timestamp = 9000
    ) -> Verdict {
        watch.look(at: [transaction])
        return watch.searched(transaction, isKnown: isKnown, now: now)
    }

    @Test("A transaction is reported once, when two searches in a row have found no coordinator")
    func reports() {
        var watch = HangingTransactionWatch(abortAfter: nil)
        let transaction = self.late(.a0, at: 5)
        let answers = [false, nil, false, true, false, false, false] as [Bool?]
        let verdicts = answers.map { self.look(&watch, at: transaction, isKnown: $0) }
        #expect(verdicts.map(\.isNew) == [false, false, false, false, false, true, false])
        #expect(verdicts.allSatisfy { !$0.isExpired })
    }

    @Test("The next transaction of the partition, or one that was not late meanwhile, begins anew")
    func next() {
        var watch = HangingTransactionWatch(abortAfter: nil)
        let (first, second) = (self.late(.a0, at: 5), self.late(.a0, at: 6))
        #expect(self.look(&watch, at: first, isKnown: false) == Verdict())
        #expect(self.look(&watch, at: second, isKnown: false) == Verdict())
        // A late answer about the previous transaction.
        #expect(watch.searched(first, isKnown: false, now: 9000) == Verdict())
        watch.look(at: [])
        #expect(self.look(&watch, at: second, isKnown: false) == Verdict())
        #expect(self.look(&watch, at: second, isKnown: false) == Verdict(isNew: true))
    }

    @Test("One that was in the bin is aborted without a configured time, but not while a coordinator knows it")
    func binned() {
        var watch = HangingTransactionWatch(abortAfter: nil)
        var transaction = self.late(.a0, at: 5)
        transaction.wasBinned = true
        let answers = [true, true, false, false] as [Bool?]
        let verdicts = answers.map { self.look(&watch, at: transaction, isKnown: $0) }
        #expect(verdicts.map(\.isExpired) == [false, false, false, true])
    }

    @Test("It is aborted after the configured time, not before")
    func aborts() {
        var watch = HangingTransactionWatch(abortAfter: .milliseconds(500))
        let transaction = self.late(.a0, at: 5)
        #expect(self.look(&watch, at: transaction, isKnown: false, now: 9000) == Verdict())
        #expect(self.look(&watch, at: transaction, isKnown: false, now: 1499) == Verdict(isNew: true))
        #expect(self.look(&watch, at: transaction, isKnown: false, now: 1500) == Verdict(isExpired: true))
    }
}
