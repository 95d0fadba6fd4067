package import Core

/// The configs of the metadata quorum: `controller.quorum.*`.
package struct ControllerQuorumConfiguration: Hashable, Sendable {
    /// The static voters; voters in the metadata log override them (KIP-853).
    package var voters: [QuorumVoter]
    package var bootstrapServers: [HostPort]
    /// Whether a controller that is an observer asks the leader to make it a voter.
    package var joinsVoters: Bool
    package var electionTimeout: Interval
    package var electionBackoffMax: Interval
    package var fetchTimeout: Interval
    package var requestTimeout: Interval
    package var retryBackoff: Interval
    /// The maximum size of a metadata fetch in bytes.
    package var fetchBytesMax: Int
    /// The maximum size of a snapshot fetch in bytes.
    package var fetchSnapshotBytesMax: Int

    init(_ settings: ConfigSettings) {
        self.voters = settings.list("controller.quorum.voters").compactMap(QuorumVoter.init)
        self.bootstrapServers = settings.list("controller.quorum.bootstrap.servers").compactMap(HostPort.init)
        self.joinsVoters = settings.boolean("controller.quorum.auto.join.enable")
        self.electionTimeout = settings.interval("controller.quorum.election.timeout.ms")
        self.electionBackoffMax = settings.interval("controller.quorum.election.backoff.max.ms")
        self.fetchTimeout = settings.interval("controller.quorum.fetch.timeout.ms")
        self.requestTimeout = settings.interval("controller.quorum.request.timeout.ms")
        self.retryBackoff = settings.interval("controller.quorum.retry.backoff.ms")
        self.fetchBytesMax = settings.int("controller.quorum.fetch.max.bytes")
        self.fetchSnapshotBytesMax = settings.int("controller.quorum.fetch.snapshot.max.bytes")
    }
}
