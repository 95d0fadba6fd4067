import Coordination
import Core
import Metadata
import Testing

struct ReplacedProducerTests {
    @Test("A producer that was replaced can neither extend nor commit the transaction of its successor")
    func olderEpoch() {
        var coordinator = Coordinator()
        #expect(coordinator.initialize("t") == .producer(.of(1001, 0)))
        #expect(coordinator.initialize("t") == .producer(.of(1001, 1)))
        #expect(coordinator.add("t", .of(1001, 1), .a0) == .partitions([[.noError]]))
        #expect(coordinator.add("t", .of(1001, 0), .b0) == .partitions([[.producerFenced]]))
        #expect(coordinator.end("t", .of(1001, 0), isCommit: true) == .refused(.producerFenced))
        #expect(coordinator.markers == [])
    }

    @Test(
        "A new coordinator answers a repeated epoch bump like the first, until another producer takes the id",
        arguments: [(0, .of(7, 1)), (32766, .of(1001, 0))] as [(ProducerEpoch, TransactionalProducer)])
    func repeatedBump(epoch: ProducerEpoch, bumped: TransactionalProducer) throws {
        var stored = Transaction(producerID: 7, timeoutMilliseconds: 1000, at: 1_000_000)
        stored.epoch = epoch
        var coordinator = Coordinator()
        try coordinator.load("t", stored)
        #expect(coordinator.initialize("t", .of(7, epoch)) == .producer(bumped))
        try coordinator.failOver()
        #expect(coordinator.initialize("t", .of(7, epoch)) == .producer(bumped))
        _ = coordinator.initialize("t")
        try coordinator.failOver()
        #expect(coordinator.initialize("t", bumped) == .refused(.producerFenced))
    }
}
