package import Core
import Networking
package import Replication
import Serving
import Synchronization
import System

/// Holds the clients of this broker to its leases of the cluster's throughput. Thread-safe.
///
/// Without a reserved rate or a ceiling, a request only reads a flag.
package final class ThroughputGate: Sendable {
    private let isOn = Atomic(false)
    private let produce = Mutex(LeaseBucket())
    private let fetch = Mutex(LeaseBucket())

    /// This gate, or nil if the cluster has no rates.
    var whereNeeded: ThroughputGate? { self.isOn.load(ordering: .relaxed) ? self : nil }

    /// The largest Fetch response; nil without a ceiling.
    func fetchBytesMax(for account: Account) -> Int? { self.fetch.withLock { $0.responseBytesMax(for: account) } }

    /// Counts record bytes. Returns how long their client must wait.
    func charge(_ bytes: Int, _ direction: Direction, to account: Account, now: Instant) -> Interval {
        self.withBucket(direction) { $0.charge(bytes, to: account, now: now) }
    }

    /// How long the response to a request must wait; nil if it need not. Call it on the loop of the request.
    ///
    /// A throttled connection is not read, which a client escapes by reconnecting. So the first Produce or Fetch of a connection
    /// waits for the debt of its account. So does each large request, whose loop cannot see the state of the connection.
    func delay(of request: Request, _ direction: Direction) -> Interval? {
        // The management API makes its clients wait for the throttle time, so it must learn that at once.
        guard request.envelope == nil else { return nil }
        if request.largeRequestLoop == nil {
            guard request.connection.served?.isFirstAtCeiling(request.apiKey) == true else { return nil }
        }
        let wait = self.withBucket(direction) { $0.wait(of: request.caller.account, now: request.loop.now) }
        return wait > .zero && !request.isFromInspection ? wait : nil
    }

    /// - Parameter leases: nil turns the gate off.
    package func follow(_ leases: ByDirection<Lease?>?, now: Instant) {
        for direction in Direction.allCases { self.withBucket(direction) { $0.follow(leases?[direction], now: now) } }
        self.isOn.store(leases != nil, ordering: .relaxed)
    }

    /// The traffic since the previous call.
    package func takeUse(now: Instant) -> ByDirection<LeaseBucket.Use> {
        ByDirection { self.withBucket($0) { $0.takeUse(now: now) } }
    }

    private func withBucket<Result: Sendable>(_ direction: Direction, _ body: (inout LeaseBucket) -> Result) -> Result {
        direction == .produce ? self.produce.withLock { body(&$0) } : self.fetch.withLock { body(&$0) }
    }
}
