package import Core
package import Messages
package import Replication
package import Wire

/// What a `LinkCopy` may read during an input. Reading changes nothing.
package protocol CopyView {
    var now: Instant { get }
    var time: Timestamp { get }
    /// The buffer into which records are decompressed.
    var scratch: CompressionScratch { get }
    /// Nil while our replica does not serve as the leader.
    func log(of id: CopyID) -> MirroredLog?
    /// The host and port of a broker of the source, for messages.
    func address(of node: NodeID) -> String?
}

/// What the source's metadata says about a partition.
package struct SourceRoute: Equatable, Sendable {
    let topicID: TopicID
    let leader: NodeID
    let leaderEpoch: LeaderEpoch
    /// The error of the whole topic.
    let error: ErrorCode?

    package init(topicID: TopicID, leader: NodeID, leaderEpoch: LeaderEpoch, error: ErrorCode?) {
        self.topicID = topicID
        self.leader = leader
        self.leaderEpoch = leaderEpoch
        self.error = error
    }

    func hasLeader(of other: SourceRoute) -> Bool {
        self.leader == other.leader && self.leaderEpoch == other.leaderEpoch
    }
}

/// What a broker of the source supports, as its open connection shows.
package struct SourceConnection: Sendable {
    /// The newest common version of Fetch, and the newest with topic names.
    let fetchVersion: Int16?
    let fetchVersionByName: Int16?
    /// Kafka 0.10 does not tell its configs, even if other brokers of its cluster are newer.
    let tellsConfigs: Bool

    /// - Parameter version: the newest common version of an API, up to a limit.
    package init(version: (APIKey, Int16) -> Int16?) {
        self.fetchVersion = version(.fetch, FetchRequest.validVersions.upperBound)
        self.fetchVersionByName = version(.fetch, FetchRequest.newestByName)
        self.tellsConfigs = version(.describeConfigs, DescribeConfigsRequest.validVersions.upperBound) != nil
    }
}
