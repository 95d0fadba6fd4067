import Synchronization

/// The limits of the producer state. Clients can use any number of producer ids, and each takes memory in every log that it
/// writes to.
///
/// At a limit, a leader refuses the batches of producers that it does not know. It never removes a producer to make room,
/// because a retry of that producer would then be written twice. Followers and recovery keep every producer of their log.
package struct ProducerLimits: Sendable {
    /// `apus.producers.per.partition.max`
    var perPartition = Int.max
    /// `apus.producers.per.broker.max`
    var perBroker = Int.max
    var tally = ProducerTally()

    /// No limits.
    package init() {}

    /// Whether a partition with `count` producers must refuse another one.
    func isReached(by count: Int) -> Bool { count >= self.perPartition || self.tally.total >= self.perBroker }
}

/// Counts the producers of all replicas of a broker. Thread-safe.
///
/// Leaders add their new producers at once. Other changes count from the next `recounted` on.
final class ProducerTally: Sendable {
    private let producers = Atomic<Int>(0)
    private let refusals = Atomic<Int>(0)

    var total: Int { self.producers.load(ordering: .relaxed) }

    func add(_ count: Int) {
        if count != 0 { self.producers.add(count, ordering: .relaxed) }
    }

    func recounted(_ total: Int) { self.producers.store(total, ordering: .relaxed) }

    func noteRefusal() { self.refusals.add(1, ordering: .relaxed) }

    /// The number of batches that were refused since the last call.
    func takeRefusals() -> Int { self.refusals.exchange(0, ordering: .relaxed) }
}
