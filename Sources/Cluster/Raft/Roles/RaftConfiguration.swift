package import Core

/// The local replica, the voters, and the timeouts.
package struct RaftConfiguration: Hashable, Sendable {
    /// The local replica: `node.id` and the `directory.id` of its metadata log directory.
    package var local: ReplicaKey
    /// `controller.quorum.voters`, which may be empty. Voters in the log override them.
    package var voters: VoterSet
    /// `controller.quorum.bootstrap.servers`
    package var bootstrapServers: [QuorumEndpoint] = []
    /// The first of `controller.listener.names`. The replica connects to the listeners with this name.
    package var listenerName = "CONTROLLER"
    /// The advertised controller listeners of this node. The host is empty for a listener on all interfaces.
    package var endpoints: [QuorumEndpoint] = []
    /// The host of such a listener, unless a voter set has an address for this node.
    package var hostName = "localhost"
    /// A node without the controller role never starts an election, even if the log lists it as a voter.
    package var isBrokerOnly = false
    /// `controller.quorum.auto.join.enable`
    package var joinsVoters = false
    /// `controller.quorum.election.timeout.ms`
    package var electionTimeout: Interval = .milliseconds(1000)
    /// `controller.quorum.fetch.timeout.ms`
    package var fetchTimeout: Interval = .milliseconds(2000)
    /// `controller.quorum.election.backoff.max.ms`
    package var electionBackoffMax: Interval = .milliseconds(1000)
    /// `controller.quorum.request.timeout.ms`
    package var requestTimeout: Interval = .milliseconds(2000)
    /// `controller.quorum.retry.backoff.ms`
    package var retryBackoff: Interval = .milliseconds(20)

    package init(local: ReplicaKey, voters: VoterSet) {
        self.local = local
        self.voters = voters
    }

    /// The maximum delay of the first election after a start. It can be short because pre-vote makes an early election
    /// harmless: replicas in contact with a leader reject it.
    package static let initialElectionDelayMax = Interval.milliseconds(100)

    /// The delay of the pre-vote after the connection to the leader was lost. The minimum gives all voters time to
    /// notice the loss, and the random part makes it likely that one of them is first.
    package static let leaderLossDelay = Interval.milliseconds(20)...Interval.milliseconds(120)

    /// The first delay after a lost election. It doubles with each further lost election up to `electionBackoffMax`.
    package static let electionBackoffMin = Interval.milliseconds(50)

    /// The delay between the elections of the preferred successors of a resigned leader.
    package static let successionStep = Interval.milliseconds(50)

    /// An observer is removed if it has not fetched for this long.
    package static let observerSessionTimeout = Interval.seconds(300)

    /// The maximum number of observers that the leader tracks. Above it, the one with the oldest fetch is removed.
    package static let observerCountMax = 4096

    /// The maximum number of delayed fetches on the leader. Above it, fetches are answered immediately.
    package static let parkedFetchCountMax = 4096

    /// How long the leader may delay a fetch response: 500 ms as in Kafka, or a quarter of the fetch timeout if that is
    /// shorter. Otherwise followers of an idle leader would time out.
    package var fetchMaxWait: Interval {
        min(.milliseconds(500), Interval(nanoseconds: self.fetchTimeout.nanoseconds / 4))
    }

    /// A leader resigns if it has not received fetches from a majority for this long (KIP-835).
    package var checkQuorumTimeout: Interval { Interval(nanoseconds: self.fetchTimeout.nanoseconds / 2 * 3) }

    /// The leader sends BeginQuorumEpoch again to a voter that has not fetched for this long.
    package var beginQuorumEpochInterval: Interval { Interval(nanoseconds: self.fetchTimeout.nanoseconds / 2) }
}
