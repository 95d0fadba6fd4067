package import Core

/// How much of a log needs compaction.
///
/// The first part of a log is clean: each key occurs once. Later records are dirty, up to the first segment that must
/// not be compacted yet.
package struct CompactionNeed: Hashable, Sendable {
    /// The start of the dirty part.
    package var dirtyStart: Offset
    /// The end of the dirty part, the base offset of a segment.
    package var endOffset: Offset
    package var cleanBytes: Int64
    package var dirtyBytes: Int64
    /// By how much the oldest dirty record exceeds `max.compaction.lag.ms`; 0 if it does not.
    package var delayMilliseconds: Int64
    /// `min.cleanable.dirty.ratio`
    var dirtyRatioMin: Double

    /// The ratio of dirty bytes to all bytes that can be compacted, 0 to 1.
    package var dirtyRatio: Double {
        self.dirtyBytes > 0 ? Double(self.dirtyBytes) / Double(self.cleanBytes + self.dirtyBytes) : 0
    }

    /// Whether the log should be compacted now, because of its dirty ratio or `max.compaction.lag.ms`.
    package var isDue: Bool {
        self.dirtyBytes > 0 && (self.delayMilliseconds > 0 || self.dirtyRatio > self.dirtyRatioMin)
    }

    /// Further limits.
    struct Limits: Hashable, Sendable {
        /// The end of the part that was compacted before; 0 if unknown.
        var compactedEnd: Offset
        var logStartOffset: Offset
        /// Everything from this offset on must not be compacted: the minimum of the first undecided transaction, the
        /// high watermark, and the offset from which recovery would read the log.
        var untouchableOffset: Offset
    }

    /// - Parameter segments: all segments of the log. The active one is never compacted.
    init(_ segments: [SegmentOutline], _ limits: Limits, configuration: LogConfiguration, now: Timestamp) {
        let logEndOffset = segments.last?.endOffset ?? limits.logStartOffset
        let isKnown = limits.compactedEnd >= limits.logStartOffset && limits.compactedEnd <= logEndOffset
        self.dirtyStart = isKnown ? limits.compactedEnd : limits.logStartOffset
        self.endOffset = segments.first?.baseOffset ?? self.dirtyStart
        self.cleanBytes = 0
        self.dirtyBytes = 0
        self.delayMilliseconds = 0
        self.dirtyRatioMin = configuration.cleanableDirtyRatioMin
        for segment in segments.dropLast() {
            let isDirty = segment.endOffset > self.dirtyStart
            let isYoung =
                configuration.compactionLagMinMilliseconds > 0
                && now - segment.newestTime < configuration.compactionLagMinMilliseconds
            guard segment.endOffset <= limits.untouchableOffset, !isDirty || !isYoung else { break }
            self.endOffset = segment.endOffset
            if isDirty { self.dirtyBytes += Int64(segment.size) } else { self.cleanBytes += Int64(segment.size) }
        }
        guard configuration.compactionLagMaxMilliseconds != .max else { return }
        for segment in segments.dropLast()
        where segment.endOffset > self.dirtyStart && segment.hasFirstTimestamp(before: now) {
            let delay = now - segment.firstTimestamp - configuration.compactionLagMaxMilliseconds
            self.delayMilliseconds = max(self.delayMilliseconds, delay)
        }
    }
}
