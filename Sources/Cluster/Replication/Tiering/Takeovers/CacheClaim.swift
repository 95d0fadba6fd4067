package import Core
package import Wire

/// What the closed log of a cloud partition proves: an owner in `epoch` has served the records below `endOffset`.
///
/// Such a log is garbage only if the store has them. It does not after a start from an older copy of the store.
package struct CacheClaim: Equatable, Sendable {
    package var epoch: LeaderEpoch
    package var endOffset: Offset
    /// False after a crash: the log may have further acknowledged records.
    package var isFinal: Bool

    /// A claim without an epoch proves nothing: neither that the store lacks records, nor that it has them all.
    package init(epoch: LeaderEpoch, endOffset: Offset, isFinal: Bool) {
        let hasEpoch = epoch >= 0
        self.epoch = epoch
        self.endOffset = hasEpoch ? endOffset : 0
        self.isFinal = hasEpoch && isFinal
    }

    /// The claimed offsets that a log with these leader epochs lacks, or has given to other records; nil if there are none.
    package func missing(from epochs: [Manifest.EpochStart], endOffset: Offset) -> Range<Offset>? {
        let end = min(endOffset, epochs.first { $0.epoch > self.epoch }?.startOffset ?? endOffset)
        return end < self.endOffset ? end..<self.endOffset : nil
    }

    /// Up to where a takeover appends the records of the closed log to what it has read from the store; nil if it needs none.
    ///
    /// Records that were never acknowledged may survive this, as they may survive any election.
    ///
    /// - Parameters:
    ///   - log: the log of the takeover.
    ///   - latestEpoch: the latest leader epoch of the manifest and of the other closed logs.
    package func replayEnd(after log: LocalLog, latestEpoch: LeaderEpoch) -> Offset? {
        guard log.epochs.epoch(before: log.endOffset) ?? .unknown <= self.epoch else { return nil }
        if !self.isFinal, self.epoch >= latestEpoch { return Offset(.max) }
        return log.endOffset < self.endOffset ? self.endOffset : nil
    }
}
