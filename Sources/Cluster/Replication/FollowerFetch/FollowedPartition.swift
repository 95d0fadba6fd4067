import Core

/// What a fetcher knows of one partition.
///
/// | from | to | cause |
/// |---|---|---|
/// | (none) | fetching | `add` of a log whose epochs are known, or that is empty |
/// | (none) | truncating | `add` of a log older than epochs, which is cut to its high watermark |
/// | fetching | truncating | the leader found the logs diverging |
/// | fetching | awaitingLeaderOffsets | OFFSET_OUT_OF_RANGE |
/// | truncating | fetching | `truncated` |
/// | fetching | flushing | what was appended has to be on the disk first (`flushing`) |
/// | flushing | fetching | `flushed` |
/// | awaitingLeaderOffsets | truncating, fetching | `leaderOffsetsReceived` |
/// | awaitingLeaderOffsets | fetching, after the backoff | `leaderOffsetsFailed` |
/// | any | (none) | `remove`, FENCED_LEADER_EPOCH, a failed log |
/// | any | as (none) | `add` with a newer leader epoch |
package enum FollowedPartitionState: Equatable, Sendable {
    case fetching
    /// The driver truncates the log.
    case truncating
    /// The driver flushes the appended records before the next fetch acknowledges them.
    case flushing
    /// The driver requests the leader's log start and end offsets.
    case awaitingLeaderOffsets
}

struct FollowedPartition: Equatable, Sendable {
    let partition: TopicIDPartition
    var state: FollowedPartitionState
    var position: FollowerPosition
    /// The partition is not fetched before this time.
    var delayedUntil: Instant?
    /// The number of consecutive errors.
    var failures = 0
    /// The position stored in the fetch session, or `nil` if the session does not contain the partition.
    var sent: FollowerPosition?
    /// Whether the partition must be checked when the next request is built.
    var isDirty = false

    var isReady: Bool {
        switch self.state {
        case .fetching: self.delayedUntil == nil
        case .truncating, .flushing, .awaitingLeaderOffsets: false
        }
    }
}
