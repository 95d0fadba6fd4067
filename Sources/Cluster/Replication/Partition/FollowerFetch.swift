package import Core

/// One partition of a follower's fetch request.
package struct FollowerFetch: Equatable, Sendable {
    package var replicaID: NodeID
    /// The broker epoch of the follower; -1 before version 15.
    package var brokerEpoch: BrokerEpoch
    /// The log end offset of the follower, which has all records below it.
    package var fetchOffset: Offset
    /// The log start offset of the follower.
    package var logStartOffset: Offset
    /// The leader epoch known to the follower; `nil` before version 9.
    package var currentLeaderEpoch: LeaderEpoch?
    /// The epoch of the follower's last record; `nil` before version 12 or if there is none (-1 in the request).
    package var lastFetchedEpoch: LeaderEpoch?

    package init(
        replicaID: NodeID, brokerEpoch: BrokerEpoch, fetchOffset: Offset, logStartOffset: Offset,
        currentLeaderEpoch: LeaderEpoch?, lastFetchedEpoch: LeaderEpoch?
    ) {
        self.replicaID = replicaID
        self.brokerEpoch = brokerEpoch
        self.fetchOffset = fetchOffset
        self.logStartOffset = logStartOffset
        self.currentLeaderEpoch = currentLeaderEpoch
        self.lastFetchedEpoch = lastFetchedEpoch
    }
}

/// One partition of a consumer's fetch request.
package struct ConsumerFetch: Equatable, Sendable {
    package var fetchOffset: Offset
    /// The leader epoch known to the consumer; `nil` if the consumer does not send it.
    package var currentLeaderEpoch: LeaderEpoch?
    /// The epoch of the last record that the consumer read; `nil` if there is none.
    package var lastFetchedEpoch: LeaderEpoch?
    package var isolation: FetchIsolation
    /// Whether a follower may respond: version 11 and later (KIP-392).
    package var mayReadFollower: Bool

    package init(
        fetchOffset: Offset, currentLeaderEpoch: LeaderEpoch?, lastFetchedEpoch: LeaderEpoch?,
        isolation: FetchIsolation, mayReadFollower: Bool
    ) {
        self.fetchOffset = fetchOffset
        self.currentLeaderEpoch = currentLeaderEpoch
        self.lastFetchedEpoch = lastFetchedEpoch
        self.isolation = isolation
        self.mayReadFollower = mayReadFollower
    }
}

/// How to respond to one partition of a fetch.
package enum FetchDecision: Equatable, Sendable {
    /// Read from the fetch offset up to this offset (exclusive). There are no records if it is not above the fetch
    /// offset.
    case read(upTo: Offset)
    /// Respond without records, because the logs diverge. This is the end of the reader's last epoch in the local log
    /// (KIP-595).
    case diverging(EpochEndOffset)
    case refuse(ErrorCode)
}
