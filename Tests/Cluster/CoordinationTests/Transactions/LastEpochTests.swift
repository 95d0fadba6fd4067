import Coordination
import Core
import Metadata
import Testing

@Suite("A transactional producer in its last epoch")
struct LastEpochTests {
    private let last = TransactionalProducer.of(7, Transaction.epochMax)

    private func coordinator(
        epoch: ProducerEpoch = Transaction.epochMax, state: Transaction.State = .empty, version: Int16 = 2
    ) throws -> Coordinator {
        var policy = TransactionPolicy()
        policy.transactionVersion = version
        var coordinator = Coordinator(policy: policy)
        var stored = Transaction(producerID: 7, timeoutMilliseconds: 1000, at: coordinator.context.time)
        stored.epoch = epoch
        stored.state = state
        stored.clientVersion = version
        try coordinator.load("t", stored)
        return coordinator
    }

    @Test("gets a new id after a timeout, so that the next timeout fences it again", arguments: [false, true])
    func twoTimeouts(failsOver: Bool) throws {
        var coordinator = try self.coordinator()
        _ = coordinator.add("t", self.last, .a0)
        coordinator.advance(milliseconds: 10_000)
        if failsOver { try coordinator.failOver() }
        #expect(coordinator.markers.map(\.producer) == [.of(7, 32767)])
        coordinator.answerMarkers()
        #expect(coordinator.end("t", self.last, isCommit: true) == .refused(.producerFenced))
        #expect(coordinator.end("t", self.last, isCommit: false) == .producer(.of(1001, 0)))
        #expect(coordinator.add("t", .of(1001, 0), .a0) == .partitions([[.noError]]))
        coordinator.advance(milliseconds: 10_000)
        coordinator.answerMarkers()
        #expect(coordinator.add("t", .of(1001, 0), .a1) == .partitions([[.producerFenced]]))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .refused(.producerFenced))
    }

    @Test("is aborted by a later scan if no producer id is available")
    func noProducerID() throws {
        var coordinator = try self.coordinator()
        _ = coordinator.add("t", self.last, .a0)
        coordinator.hasProducerIDs = false
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.machine["t"]?.state == .ongoing)
        coordinator.hasProducerIDs = true
        coordinator.advance(milliseconds: 10_000)
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.producer == .of(1001, 0))
    }

    @Test("keeps its next transaction if the producer id for an abort arrives late")
    func lateProducerID() throws {
        var coordinator = try self.coordinator()
        _ = coordinator.add("t", self.last, .a0, version: 0)
        coordinator.hasProducerIDs = false
        coordinator.advance(milliseconds: 10_000)
        #expect(coordinator.end("t", self.last, isCommit: true, version: 0) == .producer(self.last))
        coordinator.answerMarkers()
        _ = coordinator.add("t", self.last, .a0, version: 0)
        let answer = coordinator.run { machine, call, context, _ in
            machine.abortTimedOut(call, transactionalID: "t", newProducerID: 99, context)
        }
        #expect(answer == .done)
        #expect(coordinator.machine["t"]?.state == .ongoing)
    }

    @Test("is fenced with a new id by its successor")
    func successor() throws {
        var coordinator = try self.coordinator()
        _ = coordinator.add("t", self.last, .a0)
        #expect(coordinator.initialize("t") == .refused(.concurrentTransactions))
        coordinator.answerMarkers()
        #expect(coordinator.initialize("t") == .producer(.of(1001, 1)))
        #expect(coordinator.end("t", self.last, isCommit: false) == .refused(.invalidProducerIDMapping))
    }

    @Test("never gets the epoch of markers that an earlier release has stored")
    func storedMarkerEpoch() throws {
        var coordinator = try self.coordinator(epoch: 32767, state: .completeAbort)
        #expect(coordinator.add("t", .of(7, 32767), .a0) == .partitions([[.producerFenced]]))
        for _ in 0..<2 {
            #expect(coordinator.end("t", self.last, isCommit: false) == .producer(.of(1001, 0)))
            try coordinator.failOver()
        }
    }

    @Test("gets its new id from InitProducerId below transaction version 2")
    func oldVersion() throws {
        var coordinator = try self.coordinator(version: 1)
        _ = coordinator.add("t", self.last, .a0, version: 0)
        coordinator.advance(milliseconds: 10_000)
        coordinator.answerMarkers()
        #expect(coordinator.machine["t"]?.producer == .of(7, 32767))
        #expect(coordinator.end("t", self.last, isCommit: false) == .refused(.producerFenced))
        #expect(coordinator.initialize("t") == .producer(.of(1001, 0)))
    }
}
