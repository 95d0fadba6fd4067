package import Core

/// What keeps a link from copying.
package struct MirrorProblem: Error, Hashable, CustomStringConvertible {
    /// Whether the source has refused the login or the request, which time does not mend.
    package var isRefusal: Bool
    package var text: String

    package init(_ text: String, isRefusal: Bool = false) { (self.text, self.isRefusal) = (text, isRefusal) }

    package var description: String { self.text }
}

/// A mirror partition, as its leader sees it.
package struct PartitionProgress: Equatable, Sendable {
    package var id: TopicIDPartition
    package var leaderEpoch: LeaderEpoch
    package var logStartOffset: Offset = 0
    package var highWatermark: Offset = 0
    package var logEndOffset: Offset = 0
    /// The first offset of the oldest transaction without a marker.
    package var openTransaction: Offset?
    /// The last that the source has told.
    package var sourceStart: Offset?
    package var sourceEnd: Offset?
    /// Whether the source is known to continue our log.
    package var isVerified = false
    /// Since the source has last answered for this partition, or since the copy began.
    package var silentMilliseconds: Int64 = 0
    /// See `Currency`.
    package var behindMilliseconds: Int64 = 0
    package var safeSince = Timestamp.none
    package var skippedCount: Int64 = 0
    package var problem: MirrorProblem?

    /// A fetch is answered within two seconds, unless it is throttled.
    private static let silenceMax: Int64 = 10_000

    package init(id: TopicIDPartition, leaderEpoch: LeaderEpoch) { (self.id, self.leaderEpoch) = (id, leaderEpoch) }

    /// The offsets that the source had at its last answer and that are not committed here; nil if it has not answered.
    package var lastKnownLag: Int64? {
        self.sourceEnd.map { max(0, $0 - max(self.highWatermark, self.sourceStart ?? 0)) }
    }

    /// Whether `lastKnownLag` is the lag now.
    package var isKnown: Bool { self.isVerified && self.silentMilliseconds <= Self.silenceMax }
}

/// The result of copying topics, configs, groups, ACLs and schemas once.
package struct RoundReport: Equatable, Sendable {
    /// Why the round has ended early.
    package var problem: MirrorProblem?
    package var createdTopics: [String] = []
    /// The groups whose offsets here are those of the source.
    package var equalGroupCount = 0
    package var omissions: [Omission] = []
    /// Promoted topics to whose source a producer has written since.
    package var lateTopics: [String] = []

    package init() {}
}

/// What one broker knows about a link.
package struct MirrorReport: Equatable, Sendable {
    package var partitions: [PartitionProgress] = []
    package var problem: MirrorProblem?
    package var bytesPerSecond: Int64 = 0
    /// By how many offsets a second the lag shrinks; 0 if it does not.
    package var gainPerSecond: Int64 = 0
    /// Only from the broker that makes the rounds.
    package var round: RoundReport?

    package init() {}
}
