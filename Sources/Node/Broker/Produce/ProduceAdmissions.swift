import Core
import Metadata
import System

/// A transactional producer and a partition, for which the coordinator verifies the transaction.
struct ProduceAdmission: Hashable, Sendable {
    var partition: TopicIDPartition
    var transactionalID: String
    var producer: TransactionalProducer
}

/// The batches of one loop that wait for the verification of their transaction.
final class ProduceAdmissions: Sendable {
    typealias Waiting = [ProduceAdmission: [(TransactionGate.Answer) -> Void]]

    private let loop: EventLoop
    // Unsafe: only the loop's thread accesses it; every use asserts that.
    private nonisolated(unsafe) var confined: Waiting = [:]

    init(loop: EventLoop) { self.loop = loop }

    /// The batches of each producer and partition in the order of their arrival.
    var waiting: Waiting {
        get {
            self.loop.assertInEventLoop()
            return self.confined
        }
        _modify {
            self.loop.assertInEventLoop()
            yield &self.confined
        }
    }

    /// The loop was stopped.
    func abandon() { self.confined = [:] }
}
