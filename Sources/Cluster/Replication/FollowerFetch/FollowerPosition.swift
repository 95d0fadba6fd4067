package import Core

/// The position of a follower in a partition, which it sends in its next fetch.
package struct FollowerPosition: Equatable, Sendable {
    /// The current leader epoch of the partition.
    package var leaderEpoch: LeaderEpoch
    /// The log end offset of the follower.
    package var fetchOffset: Offset
    /// The epoch of the last record, or `nil` if there is none. The leader uses it to detect diverging logs.
    package var lastFetchedEpoch: LeaderEpoch?
    /// The log start offset of the follower.
    package var logStartOffset: Offset
}

/// The settings of replica fetching.
package struct FollowerFetchPolicy: Equatable, Sendable {
    /// `replica.fetch.backoff.ms`: the maximum delay of a partition after an error, and of a fetcher after a lost
    /// connection.
    package var backoff: Interval
    /// The delay after the first error; it doubles with each consecutive error. It is short because, after an election,
    /// followers often fetch before the new leader knows that it is leader, and `acks=all` requests wait for these
    /// fetches.
    package var firstBackoff: Interval
    /// How long the other partitions wait for one that is being written. Without this wait, the next request would not
    /// contain that partition, and the leader could delay its response much longer than the write takes.
    package var patience: Interval
    /// `replica.fetch.max.bytes`: the maximum number of bytes requested for a partition.
    package var partitionBytesMax: Int32

    package init(
        backoff: Interval = .milliseconds(1000), firstBackoff: Interval = .milliseconds(10),
        patience: Interval = .milliseconds(3), partitionBytesMax: Int32 = 1_048_576
    ) {
        self.backoff = backoff
        self.firstBackoff = firstBackoff
        self.patience = patience
        self.partitionBytesMax = partitionBytesMax
    }

    /// The delay after a number of consecutive errors, not counting the current one.
    func backoff(after failures: Int) -> Interval {
        Backoff(first: self.firstBackoff, maximum: self.backoff, failures: failures).pause
    }
}

/// The partitions and session fields of the next fetch request to a leader.
///
/// The driver passes the same value to every `nextFetch`, so that the arrays keep their capacity.
package struct FollowerFetchRequest: Equatable, Sendable {
    /// A partition that is new in the session or has a new position.
    package struct Partition: Equatable, Sendable {
        package var partition: TopicIDPartition
        package var position: FollowerPosition
        package var bytesMax: Int32

        package init(partition: TopicIDPartition, position: FollowerPosition, bytesMax: Int32) {
            self.partition = partition
            self.position = position
            self.bytesMax = bytesMax
        }
    }

    package var session: FetchSessionMetadata = .initial
    package var partitions: [Partition] = []
    /// Partitions to be removed from the session.
    package var forgotten: [TopicIDPartition] = []
    /// The maximum time for which the leader may delay its response, if it is shorter than usual because another
    /// partition will soon be fetched again. Otherwise `nil`.
    package var waitMax: Interval?

    package init() {}
}

/// One partition of the leader's response without its records.
package struct LeaderFetchAnswer: Equatable, Sendable {
    package var partition: TopicIDPartition
    package var error: ErrorCode
    package var divergingEpoch: EpochEndOffset?

    package init(partition: TopicIDPartition, error: ErrorCode = .noError, divergingEpoch: EpochEndOffset? = nil) {
        self.partition = partition
        self.error = error
        self.divergingEpoch = divergingEpoch
    }
}

/// How a follower handles one partition of a response.
package enum FollowerDecision: Equatable, Sendable {
    /// Ignore this part of the response, because the partition has changed since the request was sent.
    case ignore
    /// Append the records. Their first offset is `offset`. Hold the replica's lock, and check
    /// `PartitionReplica.replicationAdmission` first. Append only batches whose epoch is not above `leaderEpoch`. Then
    /// pass the leader's offsets to `PartitionReplica.replicated` and `logStartAdvanced`, and call `appended` or
    /// `appendFailed` of the fetch state. This also applies to a response without records.
    case append(at: Offset, leaderEpoch: LeaderEpoch)
    /// Truncate the log. Hold the replica's lock, and check that it still follows in `leaderEpoch`. Look up the end
    /// offset of the leader's epoch in the local log, truncate according to `FollowerFetchState.truncation`, and call
    /// `truncated` of the fetch state.
    case truncate(EpochEndOffset, leaderEpoch: LeaderEpoch)
    /// The leader does not have the fetch offset. Request its earliest and latest offsets in this epoch (ListOffsets),
    /// then call `leaderOffsetsReceived` or `leaderOffsetsFailed` of the fetch state.
    case queryLeaderOffsets(leaderEpoch: LeaderEpoch)
    /// There is a newer leader epoch. The partition is not fetched until the metadata contains it and `add` is called.
    case remove
    /// Fetch again, but not before this time.
    case backOff(until: Instant)
}

/// How to truncate a follower's log.
package enum FollowerTruncation: Equatable, Sendable {
    /// No truncation. Fetching continues from the log end offset.
    case none
    /// Remove all records from this offset on, and all epochs that start at this offset or later, even if they have no
    /// records.
    case truncate(to: Offset)
    /// Delete the whole log and restart it at this offset (`truncateFullyAndStartAt`).
    case restart(at: Offset)
}
