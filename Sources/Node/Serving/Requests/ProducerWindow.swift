package import Core
import Log

/// The requests of one connection whose idempotent batches wait for the object store. It tells when their producer is
/// blocked, so that a linger would collect nothing more from it.
///
/// An idempotent producer has at most five requests in flight. librdkafka can stop earlier, which shows only afterwards: it
/// sends the next request as soon as it has a response.
package struct ProducerWindow: Sendable {
    private var waitingCount = 0
    private var answeredAt: Instant?
    private var blockedAt: Instant?

    /// A round trip within a region, and the time of a client to send what it has queued.
    private static let reactionTime = Interval.milliseconds(10)
    /// Early objects empty the queue of a producer, which hides both signs until a whole linger has filled it again.
    private static let blockedTime = Interval.milliseconds(500)

    package init() {}

    /// A request begins to wait. Returns whether its producer is blocked, or was so recently.
    package mutating func began(now: Instant) -> Bool {
        self.waitingCount += 1
        let followsResponse = self.answeredAt.map { now - $0 <= Self.reactionTime } ?? false
        if self.waitingCount >= ProducerEntry.batchCountMax || followsResponse { self.blockedAt = now }
        return self.blockedAt.map { now - $0 <= Self.blockedTime } ?? false
    }

    /// Must be called once for each `began`.
    package mutating func answered(now: Instant) {
        self.waitingCount -= 1
        self.answeredAt = now
    }
}
