package import Core

/// A change of a share group's delivery state, which the group coordinator requests from the share coordinators.
///
/// The driver passes the outcome back with `GroupRequest.shareStateChanged`.
package struct ShareStateChange: Equatable, Sendable {
    /// Where a group begins to read a partition.
    package struct Start: Equatable, Sendable {
        package var partition: TopicIDPartition
        /// With -1, the leader applies `share.auto.offset.reset`.
        package var offset: Offset

        package init(_ partition: TopicIDPartition, offset: Offset) {
            self.partition = partition
            self.offset = offset
        }
    }

    /// The partitions are in ascending order, without duplicates.
    package enum Action: Equatable, Sendable {
        /// InitializeShareGroupState, which replaces all state of the partitions.
        case initialize([Start], stateEpoch: Int32)
        /// DeleteShareGroupState.
        case delete([TopicIDPartition])
    }

    package var group: GroupID
    /// The offset of the first record of the command that requested the change. It identifies the change, also among
    /// those of earlier coordinators.
    package var id: Offset
    package var action: Action
    /// The last offset of the metadata from which the partitions were taken.
    package var metadataOffset: Offset
    /// After this time another change may replace it, so no further request may be sent for it.
    package var deadline: Instant

    var topics: Set<TopicID> {
        switch self.action {
        case .initialize(let starts, _): Set(starts.map(\.partition.topicID))
        case .delete(let partitions): Set(partitions.map(\.topicID))
        }
    }
}
