package import Core

/// Identifies a partition in a fetch request: by topic id from version 13 on, by topic name before.
///
/// The field that a version does not contain is empty (`TopicID.zero` or the empty string).
package struct FetchPartitionKey: Hashable, Sendable {
    package var topicID: TopicID
    package var topic: String
    package var partition: PartitionIndex

    /// Creates a key for version 13 and later.
    package init(topicID: TopicID, partition: PartitionIndex) {
        self.topicID = topicID
        self.topic = ""
        self.partition = partition
    }

    /// Creates a key for versions up to 12.
    package init(topic: String, partition: PartitionIndex) {
        self.topicID = .zero
        self.topic = topic
        self.partition = partition
    }

    package func isOfSameTopic(as other: Self) -> Bool { self.topicID == other.topicID && self.topic == other.topic }
}

/// The fields of one partition in a fetch request.
package struct FetchPartitionRequest: Equatable, Sendable {
    package var key: FetchPartitionKey
    /// -1 if the client does not know it.
    package var currentLeaderEpoch: LeaderEpoch
    package var fetchOffset: Offset
    /// -1 if the client has none.
    package var lastFetchedEpoch: LeaderEpoch
    /// The log start offset of a follower; -1 for a consumer.
    package var logStartOffset: Offset
    /// The maximum number of record bytes for this partition.
    package var maxBytes: Int32

    package init(
        key: FetchPartitionKey, currentLeaderEpoch: LeaderEpoch, fetchOffset: Offset, lastFetchedEpoch: LeaderEpoch,
        logStartOffset: Offset, maxBytes: Int32
    ) {
        self.key = key
        self.currentLeaderEpoch = currentLeaderEpoch
        self.fetchOffset = fetchOffset
        self.lastFetchedEpoch = lastFetchedEpoch
        self.logStartOffset = logStartOffset
        self.maxBytes = maxBytes
    }
}

/// A partition to be fetched within a session, with its slot in the session.
package struct FetchSessionPartition: Equatable, Sendable {
    package var request: FetchPartitionRequest
    /// To be copied to the answer's `slot`.
    package var slot: Int32
    /// The last high watermark that the client received; -1 if it has not received one.
    package var toldHighWatermark: Offset

    package init(request: FetchPartitionRequest, slot: Int32, toldHighWatermark: Offset = -1) {
        self.request = request
        self.slot = slot
        self.toldHighWatermark = toldHighWatermark
    }
}

/// Identifies a partition in a fetch session.
package struct FetchSessionSlot: Hashable, Sendable {
    package var sessionID: Int32
    package var slot: Int32

    package init(sessionID: Int32, slot: Int32) {
        self.sessionID = sessionID
        self.slot = slot
    }
}

/// The fields of a partition's response that determine whether an incremental response contains the partition.
package struct FetchPartitionAnswer: Equatable, Sendable {
    /// The slot of the `FetchSessionPartition`. For a full request, the position in the request.
    package var slot: Int32
    package var highWatermark: Offset
    package var logStartOffset: Offset
    /// The size of the records in bytes.
    package var recordsSize: Int
    package var error: ErrorCode
    /// Whether the response contains a preferred read replica or a diverging epoch.
    package var hasRedirection: Bool
    /// Whether the client is a follower that has all records, which are all committed.
    package var isUpToDate: Bool
    /// Whether the response contains this partition. Set by the cache.
    package var isIncluded = true

    package init(
        slot: Int32, highWatermark: Offset, logStartOffset: Offset, recordsSize: Int, error: ErrorCode = .noError,
        hasRedirection: Bool = false, isUpToDate: Bool = false
    ) {
        self.slot = slot
        self.highWatermark = highWatermark
        self.logStartOffset = logStartOffset
        self.recordsSize = recordsSize
        self.error = error
        self.hasRedirection = hasRedirection
        self.isUpToDate = isUpToDate
    }

    /// False if the client ignores the offsets. The next response must then contain the partition too.
    var hasUsableOffsets: Bool { self.error == .noError && !self.hasRedirection }
}

extension ErrorCode {
    /// Whether the partition does not exist for its reader.
    package var hidesPartition: Bool {
        self == .unknownTopicOrPartition || self == .unknownTopicID || self == .topicAuthorizationFailed
    }
}
