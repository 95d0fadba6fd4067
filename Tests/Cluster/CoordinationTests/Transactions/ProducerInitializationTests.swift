import Core
import Metadata
import Testing

@testable import Coordination

struct ProducerInitializationTests {
    @Test("A transactional id starts with epoch 0 and gets a new epoch each time")
    func epochs() {
        var coordinator = Coordinator()
        #expect(coordinator.initialize("t") == .producer(.of(1001, 0)))
        #expect(coordinator.initialize("t") == .producer(.of(1001, 1)))
        #expect(coordinator.initialize("t", .of(1001, 1)) == .producer(.of(1001, 2)))
        #expect(coordinator.initialize("u") == .producer(.of(1002, 0)))
        #expect(coordinator.log.map(\.transaction?.epoch) == [0, 1, 2, 0])
    }

    @Test("A repeated request of the same producer gets the same response, until another one starts")
    func retry() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        #expect(coordinator.initialize("t", .of(1001, 0)) == .producer(.of(1001, 1)))
        #expect(coordinator.initialize("t", .of(1001, 0)) == .producer(.of(1001, 1)))
        #expect(coordinator.initialize("t") == .producer(.of(1001, 2)))
        #expect(coordinator.initialize("t", .of(1001, 1)) == .refused(.producerFenced))
        #expect(coordinator.initialize("t", .of(999, 2)) == .refused(.producerFenced))
    }

    @Test("Invalid requests are rejected")
    func invalid() {
        var coordinator = Coordinator()
        #expect(coordinator.initialize("") == .refused(.invalidRequest))
        #expect(coordinator.initialize("t", .of(1, .none)) == .refused(.invalidRequest))
        #expect(coordinator.initialize("t", .of(.none, 1)) == .refused(.invalidRequest))
        #expect(coordinator.initialize("t", timeout: 0) == .refused(.invalidTransactionTimeout))
        #expect(coordinator.initialize("t", timeout: 900_001) == .refused(.invalidTransactionTimeout))
        #expect(coordinator.log.isEmpty)
    }

    @Test(
        "An open transaction is aborted first; the retry gets a later epoch",
        arguments: [
            (TransactionalProducer.unknown, TransactionAnswer.producer(.of(1001, 2))),
            (.of(1001, 0), .producer(.of(1001, 1))),
            (.of(1001, 5), .refused(.producerFenced)),
        ])
    func openTransaction(given: TransactionalProducer, answer: TransactionAnswer) {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        _ = coordinator.add("t", .of(1001, 0), .a0)
        #expect(coordinator.initialize("t", .of(999, 0)) == .refused(.producerFenced))
        #expect(coordinator.initialize("t", given) == .refused(.concurrentTransactions))
        #expect(coordinator.initialize("t", given) == .refused(.concurrentTransactions))
        #expect(
            coordinator.markers == [
                TransactionMarkers(
                    transactionalID: "t", producer: .of(1001, 1), isCommit: false, coordinatorEpoch: 1,
                    transactionVersion: 2, partitions: [.a0])
            ])
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t", given) == answer)
    }

    @Test("Before transaction version 2 a fenced producer cannot return")
    func openTransactionOfVersionOne() {
        var policy = TransactionPolicy()
        policy.transactionVersion = 1
        var coordinator = Coordinator(policy: policy)
        _ = coordinator.initialize("t")
        _ = coordinator.add("t", .of(1001, 0), .a0, version: 0)
        #expect(coordinator.initialize("t") == .refused(.concurrentTransactions))
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t", .of(1001, 0)) == .refused(.producerFenced))
        #expect(coordinator.initialize("t") == .producer(.of(1001, 2)))
    }

    @Test("When its epochs are exhausted, the producer gets a new id")
    func usedUpEpochs() throws {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        for _ in 0..<Int(Transaction.epochMax.rawValue) { _ = coordinator.initialize("t") }
        #expect(coordinator.machine["t"]?.producer == .of(1001, 32766))
        #expect(coordinator.initialize("t", .of(1001, 32766)) == .producer(.of(1002, 0)))
        #expect(coordinator.initialize("t", .of(1001, 32766)) == .producer(.of(1002, 0)))
        #expect(coordinator.initialize("t") == .producer(.of(1002, 1)))
    }

    @Test("A repeated request gets the highest epoch again, but not the one above it")
    func retryAtHighestEpoch() {
        var coordinator = Coordinator()
        for _ in 0..<Int(Transaction.epochMax.rawValue) { _ = coordinator.initialize("t", timeout: 1000) }
        for _ in 0..<2 {
            #expect(coordinator.initialize("t", .of(1001, 32765), timeout: 1000) == .producer(.of(1001, 32766)))
        }
        _ = coordinator.add("t", .of(1001, 32766), .a0)
        coordinator.advance(milliseconds: 10_000)
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t", .of(1001, 32766)) == .producer(.of(1002, 0)))
    }

    @Test("Ids that differ only in their Unicode normalization are different")
    func normalization() {
        var coordinator = Coordinator()
        #expect(coordinator.initialize("caf\u{e9}") == .producer(.of(1001, 0)))
        #expect(coordinator.initialize("cafe\u{301}") == .producer(.of(1002, 0)))
        for (id, producer) in [("caf\u{e9}", ProducerID(1001)), ("cafe\u{301}", 1002)] {
            _ = coordinator.add(id, .of(producer, 0), .a0)
            #expect(coordinator.end(id, .of(producer, 0), isCommit: true) == .producer(.of(producer, 1)))
        }
        coordinator.answerMarkers()
        #expect(coordinator.machine["caf\u{e9}"]?.state == .completeCommit)
        #expect(coordinator.machine["cafe\u{301}"]?.state == .completeCommit)
    }

    @Test("The producer of a timed out transaction returns with the epoch that fenced it, also after a failover")
    func afterTimeout() throws {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 1000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.advance(milliseconds: 10_000)
        coordinator.answerMarkers()
        try coordinator.failOver()
        #expect(coordinator.initialize("t", .of(1001, 0)) == .producer(.of(1001, 1)))
    }
}
