package import Configuration
package import Core
import Metadata
import Networking
import Replicas
package import Serving
import Synchronization

/// Answers requests with NOT_LEADER_OR_FOLLOWER although this broker leads, which makes clients ask for metadata.
///
/// After another broker has fallen silent, each connection gets one such answer: its client may be waiting for that
/// broker, and would otherwise not ask before its timeout. While this broker stands aside, because it has probably been
/// replaced, all requests get one for which another replica could lead. Thread-safe.
package final class ClientSteering: Sendable {
    private struct State {
        var standsAside = false
        /// The number of the current or last nudge.
        var round = 0
        var audience = FailoverConfiguration.Nudge.none
        /// The topics that may have lost a leader.
        var topics: Set<TopicID> = []
    }

    private let metadata: PublishedMetadata
    private let state = Mutex(State())
    private let isActive = Atomic(false)

    /// Its producer keeps the batches that it has sent to a silent broker, whatever the metadata says.
    private static let javaClient = "apache-kafka-java"

    package init(metadata: PublishedMetadata) { self.metadata = metadata }

    /// Nil if no request needs to be looked at, which costs one load.
    var whereNeeded: ClientSteering? { self.isActive.load(ordering: .relaxed) ? self : nil }

    package var standsAside: Bool {
        get { self.whereNeeded != nil && self.state.withLock { $0.standsAside } }
        set { self.change { $0.standsAside = newValue } }
    }

    /// Begins a round of nudges, and returns its number.
    package func nudge(_ audience: FailoverConfiguration.Nudge, writersOf topics: Set<TopicID>) -> Int {
        self.change { state in
            state.round += 1
            state.audience = audience
            state.topics.formUnion(topics)
            return state.round
        }
    }

    package func endNudges(ofRound round: Int) {
        self.change { state in
            guard state.round == round else { return }
            state.audience = .none
            state.topics = []
        }
    }

    /// Whether a consumer is refused. Call it on the loop of the connection.
    func refusesFetch(of partition: Partition, on connection: Connection) -> Bool {
        self.refuses(partition, connection) { $0.audience != .none }
    }

    /// Whether a batch is refused. Nothing else may be under way for a nudge, because it could be reordered.
    func refusesProduce(to partition: Partition, on connection: Connection, mayNudge: Bool) -> Bool {
        self.refuses(partition, connection) { state in
            mayNudge && state.audience == .all && state.topics.contains(partition.id.topicID)
                && connection.outstandingCount == 1 && connection.software?.name ?? Self.javaClient != Self.javaClient
        }
    }

    private func refuses(_ partition: Partition, _ connection: Connection, isNudged: (State) -> Bool) -> Bool {
        let state = self.state.withLock { $0 }
        if state.standsAside { return self.metadata.current.image.partition(partition.id)?.isr.count ?? 0 > 1 }
        guard let served = connection.served, served.nudgeRound < state.round, isNudged(state) else { return false }
        served.nudgeRound = state.round
        return true
    }

    private func change<Result>(_ body: (inout State) -> Result) -> Result {
        self.state.withLock { state in
            defer { self.isActive.store(state.standsAside || state.audience != .none, ordering: .relaxed) }
            return body(&state)
        }
    }
}
