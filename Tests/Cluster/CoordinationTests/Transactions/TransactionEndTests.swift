import Core
import Metadata
import Testing

@testable import Coordination

struct TransactionEndTests {
    private func coordinator(version: Int16 = 2) -> Coordinator {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        _ = coordinator.add("t", .of(1001, 0), .a0, .b0, version: version)
        return coordinator
    }

    @Test("The commits of one epoch have growing times, also if the clock goes back, and a new coordinator keeps them")
    func commitTimes() throws {
        var coordinator = self.coordinator(version: 0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true, version: 0)
        let first = try #require(coordinator.markers.first?.committedAt)
        coordinator.answerMarkers()
        coordinator.context.time += -500
        _ = coordinator.add("t", .of(1001, 0), .a0, version: 0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true, version: 0)
        #expect(coordinator.takeMarkers().map(\.committedAt) == [first + 1])
        try coordinator.failOver()
        coordinator.advance(milliseconds: 1000)
        #expect(coordinator.takeMarkers().map(\.committedAt) == [first + 1])
    }

    @Test("The response to a commit has a new epoch and does not wait for the markers; a retry gets the same")
    func commit() {
        var coordinator = self.coordinator()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .producer(.of(1001, 1)))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .refused(.concurrentTransactions))
        #expect(coordinator.add("t", .of(1001, 1), .a0) == .partitions([[.concurrentTransactions]]))
        #expect(
            coordinator.markers == [
                TransactionMarkers(
                    transactionalID: "t", producer: .of(1001, 1), isCommit: true, coordinatorEpoch: 1,
                    transactionVersion: 2, partitions: [.a0, .b0], committedAt: coordinator.context.time,
                    startedAt: coordinator.log[1].transaction?.startedAt)
            ])
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .producer(.of(1001, 1)))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false) == .refused(.invalidTxnState))
        #expect(coordinator.add("t", .of(1001, 1), .a0) == .partitions([[.noError]]))
        #expect(
            coordinator.log.map(\.transaction?.state) == [.empty, .ongoing, .prepareCommit, .completeCommit, .ongoing])
    }

    @Test("Older clients keep their epoch")
    func commitOfAnOlderClient() {
        var coordinator = self.coordinator(version: 0)
        #expect(coordinator.end("t", .of(1001, 1), isCommit: true, version: 0) == .refused(.producerFenced))
        #expect(coordinator.end("t", .of(999, 0), isCommit: true, version: 0) == .refused(.invalidProducerIDMapping))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true, version: 0) == .producer(.of(1001, 0)))
        #expect(coordinator.markers.map(\.transactionVersion) == [0])
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true, version: 0) == .producer(.of(1001, 0)))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false, version: 0) == .refused(.invalidTxnState))
    }

    @Test("An older client can abort a transaction that it has begun while the markers of its commit were written")
    func abortAfterRefusedAddition() {
        var coordinator = self.coordinator(version: 0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true, version: 0)
        #expect(coordinator.add("t", .of(1001, 0), .a0, version: 0) == .partitions([[.concurrentTransactions]]))
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false, version: 0) == .producer(.of(1001, 0)))
        #expect(coordinator.log.last?.transaction?.state == .completeCommit)
        // Neither that addition nor one of another epoch counts for the next commit.
        _ = coordinator.add("t", .of(1001, 0), .a0, version: 0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true, version: 0)
        _ = coordinator.add("t", .of(1001, 7), .a0, version: 0)
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false, version: 0) == .refused(.invalidTxnState))
    }

    @Test("An older client can abort its first transaction although it has no partitions")
    func abortOfNothing() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false, version: 0) == .producer(.of(1001, 0)))
        #expect(coordinator.log.map(\.transaction?.state) == [.empty])
    }

    @Test("While markers are written, older clients are checked for their producer id and epoch first")
    func endTwice() {
        var coordinator = self.coordinator(version: 0)
        _ = coordinator.end("t", .of(1001, 0), isCommit: true, version: 0)
        for (producer, older, newer) in [
            (.of(1001, 0), .concurrentTransactions, .concurrentTransactions),
            (.of(1001, 7), .producerFenced, .concurrentTransactions),
            (.of(999, 0), .invalidProducerIDMapping, .concurrentTransactions),
        ] as [(TransactionalProducer, ErrorCode, ErrorCode)] {
            #expect(coordinator.end("t", producer, isCommit: true, version: 0) == .refused(older))
            #expect(coordinator.end("t", producer, isCommit: true) == .refused(newer))
        }
    }

    @Test("Without partitions, a commit or an abort returns a new epoch and needs no markers")
    func emptyTransaction() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true, version: 0) == .refused(.invalidTxnState))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .producer(.of(1001, 1)))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .producer(.of(1001, 1)))
        #expect(coordinator.log.map(\.transaction?.state) == [.empty, .prepareCommit, .completeCommit])
        #expect(coordinator.end("t", .of(1001, 1), isCommit: false) == .producer(.of(1001, 2)))
        #expect(coordinator.end("t", .of(1001, 1), isCommit: false) == .producer(.of(1001, 2)))
        #expect(coordinator.end("t", .of(1001, 2), isCommit: false, version: 0) == .producer(.of(1001, 2)))
        #expect(coordinator.end("t", .of(1001, 2), isCommit: true) == .producer(.of(1001, 3)))
        #expect(coordinator.markers.isEmpty)
        #expect(coordinator.end("u", .of(1001, 0), isCommit: true) == .refused(.invalidProducerIDMapping))
    }

    @Test("After the last epoch the response has a new producer id; the marker has the old one and the next epoch")
    func usedUpEpochs() throws {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        for _ in 0..<Int(Transaction.epochMax.rawValue) { _ = coordinator.initialize("t") }
        _ = coordinator.add("t", .of(1001, 32766), .a0)
        #expect(coordinator.end("t", .of(1001, 32766), isCommit: true) == .producer(.of(1002, 0)))
        #expect(coordinator.markers.map(\.producer) == [.of(1001, 32767)])
        #expect(coordinator.add("t", .of(1002, 0), .a0) == .partitions([[.concurrentTransactions]]))
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 32766), isCommit: true) == .producer(.of(1002, 0)))
        try coordinator.failOver()
        #expect(coordinator.end("t", .of(1001, 32766), isCommit: true) == .producer(.of(1002, 0)))
        #expect(coordinator.add("t", .of(1002, 0), .a0) == .partitions([[.noError]]))
    }

    @Test("A commit after the timeout succeeds until the coordinator checks the transaction")
    func commitAfterTheTimeout() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 1000)
        coordinator.advance(milliseconds: 11_000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.advance(milliseconds: 5000)
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .producer(.of(1001, 1)))
    }

    @Test("After a timeout the producer is fenced, and a late EndTxn gets the corresponding error")
    func endAfterTheAbort() {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t", timeout: 1000)
        _ = coordinator.add("t", .of(1001, 0), .a0)
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.markers.map(\.isCommit) == [false])
        coordinator.answerMarkers()
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true, version: 0) == .refused(.producerFenced))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .refused(.producerFenced))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: false) == .producer(.of(1001, 1)))
    }
}
