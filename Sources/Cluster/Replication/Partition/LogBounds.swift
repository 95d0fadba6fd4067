package import Core

/// The log start offset and the log end offset. Besides epoch end offsets, replication needs nothing else of the log.
package struct LogBounds: Equatable, Sendable {
    /// The log start offset: the first offset that can be read.
    package var startOffset: Offset
    /// The log end offset: the offset of the next record.
    package var endOffset: Offset

    /// Creates the bounds of a log from `startOffset` (inclusive) to `endOffset` (exclusive).
    package init(startOffset: Offset, endOffset: Offset) {
        precondition(startOffset >= 0 && startOffset <= endOffset, "the log end offset is below the log start offset")
        self.startOffset = startOffset
        self.endOffset = endOffset
    }

    /// `offset`, limited to the log.
    func clamped(_ offset: Offset) -> Offset {
        min(max(offset, self.startOffset), self.endOffset)
    }
}

/// The result of a lookup in the leader-epoch cache: the largest epoch that is not above the requested one, and its end
/// offset.
///
/// Source: `OffsetForLeaderEpochResponse`, KIP-101 and KIP-279. If the cache cannot answer, `nil` is used instead.
package struct EpochEndOffset: Equatable, Sendable {
    /// The epoch that was found. It is not above the requested one.
    package var leaderEpoch: LeaderEpoch
    /// The offset after the last record of that epoch (exclusive).
    package var endOffset: Offset

    package init(leaderEpoch: LeaderEpoch, endOffset: Offset) {
        self.leaderEpoch = leaderEpoch
        self.endOffset = endOffset
    }

    /// The value for a response if the epoch is unknown: -1 and -1.
    package static var undefined: EpochEndOffset { EpochEndOffset(leaderEpoch: .unknown, endOffset: .unknown) }
}
