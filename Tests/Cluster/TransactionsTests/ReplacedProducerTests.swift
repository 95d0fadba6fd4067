import ApusCore
import StateMachine
import Testing
import Transactions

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
}
