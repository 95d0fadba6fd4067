package import Core
package import Metadata

/// Receives leadership changes for the partitions of a topic on this broker. Called on the storage loop, in order,
/// after the replicas were updated.
package protocol LeadershipObserver: Sendable {
    /// A replica on this broker has a new leader epoch.
    func leadershipChanged(of partition: Partition, isLeader: Bool, epoch: LeaderEpoch)

    /// The replica was removed from this broker, or its log directory failed.
    func removed(_ partition: Partition)

    /// The metadata has changed. Called before the leadership changes of the same publication, so that a coordinator
    /// never loads a log that refers to topics it does not know.
    func metadataChanged(_ publication: MetadataPublication)
}
