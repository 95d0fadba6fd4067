package import Core
package import Metadata
import Replication
package import Serving

/// Counts the files of tables like fetched records: against the reader's quota and the cluster's throughput, and in the ledger.
/// Thread-safe.
package struct TableCharge: Sendable {
    private let meters: TrafficMeters
    private let throttle: ClientThrottle
    private let clientID: String

    /// A quota can be used up for ten seconds, and S3 clients drop a silent response sooner. So a reader over its quota
    /// still gets one byte at this interval.
    private static let tricklePause = Interval.milliseconds(250)

    /// - Parameter clientID: of all readers, for quotas.
    package init(meters: TrafficMeters, throttle: ClientThrottle, clientID: String) {
        self.meters = meters
        self.throttle = throttle
        self.clientID = clientID
    }

    /// Counts between 1 and `size` bytes. Send them after the pause, so that a client cannot avoid it by reconnecting.
    package func take(upTo size: Int, of topic: TopicImage, for caller: Caller, now: Instant) -> (
        count: Int, pause: Interval
    ) {
        precondition(size > 0, "there is nothing to send")
        let user: String = caller.principal.name
        let gate: ThroughputGate? = self.meters.throughput.whereNeeded
        let leased: Int = gate?.fetchBytesMax(for: caller.account) ?? size
        let allowed = self.throttle.stream(upTo: min(size, leased), user: user, clientID: self.clientID, now: now)
        let count = max(1, allowed)
        self.meters.usage.whereNeeded?.count(Usage(bytesOut: Int64(count)), ofTable: topic, user: user)
        let pause: Interval = gate?.charge(count, .fetch, to: caller.account, now: now) ?? Interval.zero
        return (count, allowed == 0 ? max(pause, Self.tricklePause) : pause)
    }
}
