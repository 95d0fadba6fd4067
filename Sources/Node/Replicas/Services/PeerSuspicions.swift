package import Core
package import Networking
import Synchronization

/// Brokers to which the connection was just lost, and which may have failed.
///
/// When a process dies, all its connections are closed at once. Clients immediately request metadata from another
/// broker, some milliseconds before the controller can elect new leaders. A client that receives the failed leader
/// again may not retry for a second, so the response is delayed until the election. A suspicion affects only responses
/// to clients and expires by itself, so a broker that only this one cannot reach is not hidden for long.
package final class PeerSuspicions: Sendable {
    /// Longer than the election of a controller and of new leaders takes.
    private static let duration = Interval.seconds(2)
    /// Kafka's default session timeout. Kafka itself returns a failed broker to clients for this long.
    private static let listedDuration = Interval.seconds(9)

    private let lost = Mutex<[NodeID: Instant]>([:])
    private let probes = Mutex<[NodeID: CloseProbe]>([:])

    package init() {}

    /// The connection to `broker` was lost. This does not extend an existing suspicion.
    package func connectionLost(to broker: NodeID, now: Instant) {
        self.probes.withLock { $0[broker] = nil }
        self.suspect(broker, now: now)
    }

    /// Suspects the brokers whose connection is closed, although its loop has not reported that yet. A client that has
    /// lost the same broker may be faster than that loop.
    package func checkConnections(now: Instant) {
        self.probes.withLock { probes in
            for (broker, probe) in probes where probe.isClosed { self.suspect(broker, now: now) }
        }
    }

    private func suspect(_ broker: NodeID, now: Instant) {
        self.lost.withLock { lost in
            if lost[broker] == nil { lost[broker] = now }
        }
    }

    /// There is a connection again, which ends the suspicion.
    package func connected(to broker: NodeID, probe: CloseProbe? = nil) {
        self.probes.withLock { $0[broker] = probe }
        self.lost.withLock { lost in lost[broker] = nil }
    }

    /// The currently suspected brokers.
    package func current(now: Instant) -> Set<NodeID> { self.lost(within: Self.duration, now: now) }

    /// Brokers that metadata responses still contain although they are fenced. If a broker is removed in the same
    /// response that moves its partitions, librdkafka may lose the new leader until it refreshes its metadata a second
    /// later.
    package func stillListed(now: Instant) -> Set<NodeID> { self.lost(within: Self.listedDuration, now: now) }

    private func lost(within duration: Interval, now: Instant) -> Set<NodeID> {
        self.lost.withLock { lost in
            lost.isEmpty ? [] : Set(lost.filter { now < $0.value + duration }.keys)
        }
    }
}
