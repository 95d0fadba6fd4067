package import Core
package import Wire

/// What the decisions about a partition need to know of its leader's log.
package struct LocalLog: Equatable, Sendable {
    package struct Segment: Equatable, Sendable {
        package var offsets: Range<Offset>
        package var byteCount: Int

        package init(offsets: Range<Offset>, byteCount: Int) {
            self.offsets = offsets
            self.byteCount = byteCount
        }
    }

    /// Ascending and never empty. The last one is the active segment.
    package var segments: [Segment]
    package var logStartOffset: Offset
    /// The high watermark.
    package var committedEnd: Offset
    package var epochs: [Manifest.EpochStart]
    /// The end of what the replica has seen in this store.
    package var storedEnd: Offset = 0
    /// The records below were compacted on the disk.
    package var compactedEnd: Offset = 0
    /// The records below were compacted before the replica copied them. An epoch that began in one of their gaps is
    /// listed too early, at the start of the gap.
    package var copiedGapsEnd: Offset = 0

    package init(segments: [Segment], logStartOffset: Offset, committedEnd: Offset, epochs: [Manifest.EpochStart]) {
        precondition(!segments.isEmpty, "a log has an active segment")
        self.segments = segments
        self.logStartOffset = logStartOffset
        self.committedEnd = committedEnd
        self.epochs = epochs
    }

    package var endOffset: Offset { self.segments[self.segments.count - 1].offsets.upperBound }
    package var localStartOffset: Offset { max(self.logStartOffset, self.segments[0].offsets.lowerBound) }
    var hasRemoteRecords: Bool { self.logStartOffset < self.localStartOffset }

    /// The size of the records from `offset` on. Within a segment, all records count as equally large.
    package func byteCount(from offset: Offset) -> Int64 {
        self.segments.reduce(0) { sum, segment in
            let (start, end) = (segment.offsets.lowerBound, segment.offsets.upperBound)
            guard end > offset else { return sum }
            let share = start >= offset ? 1 : Double(end - offset) / Double(end - start)
            return sum + Int64((Double(segment.byteCount) * share).rounded(.up))
        }
    }

    /// The size of the segments that begin at `offset` or later. Retention must not delete because of an estimate.
    func leastByteCount(from offset: Offset) -> Int64 {
        self.segments.reduce(0) { $0 + ($1.offsets.lowerBound >= offset ? Int64($1.byteCount) : 0) }
    }

    /// The base offset of the segment with `offset`; that of the first one if there is none.
    func segmentBase(of offset: Offset) -> Offset {
        (self.segments.last { $0.offsets.lowerBound <= offset } ?? self.segments[0]).offsets.lowerBound
    }

    /// The offsets that the log has left to the store, and that are beyond `manifest`: a later manifest was lost. Nil if there
    /// are none, or if nothing shows that this store ever had them.
    package func gap(after manifest: Manifest) -> Range<Offset>? {
        let (start, end) = (max(self.logStartOffset, manifest.endOffset), self.segments[0].offsets.lowerBound)
        return start < end && (!manifest.segments.isEmpty || self.storedEnd > start) ? start..<end : nil
    }

    /// Why the log does not continue `manifest`; nil if it does.
    ///
    /// Two logs with the same leader epoch at an offset have the same records up to it.
    package func contradiction(to manifest: Manifest) -> String? {
        let end = manifest.endOffset
        guard self.endOffset >= end else { return "the log ends at offset \(self.endOffset), but the store at \(end)" }
        guard let stored = manifest.epochs.last?.epoch,
            let own = self.epochs.last(where: { $0.startOffset < end })?.epoch,
            own < stored || (own > stored && self.copiedGapsEnd < end)
        else { return nil }
        return "offset \(end - 1) has leader epoch \(own) in the log, but \(stored) in the store"
    }

    /// The end of the records that the log has in common with `manifest`; nil if their leader epochs show none.
    package func sharedEnd(with manifest: Manifest) -> Offset? {
        let limit = min(self.endOffset, manifest.endOffset)
        let ends: [Offset] = (self.epochs + manifest.epochs).map { min($0.startOffset, limit) }
        return (ends + [limit]).sorted().last { offset in
            guard let epoch = self.epochs.epoch(before: offset) else { return false }
            return epoch == manifest.epochs.epoch(before: offset)
        }
    }

    /// Where the log of a topic that has become local starts. `remote.log.delete.on.disable` gives up the records that are
    /// past the local retention, unless the leader still has them.
    package func startAsLocal(with manifest: Manifest, policy: TierPolicy, time: Timestamp) -> Offset {
        let expired = manifest.expiredSegments(of: self, retention: policy.localRetention, time: time).last
        return max(self.logStartOffset, min(expired?.endOffset ?? 0, self.segments[0].offsets.lowerBound))
    }
}

extension Manifest {
    /// The oldest segments that are below the start of the log, or past a retention that also counts the log's tail.
    func expiredSegments(of log: LocalLog, retention: TierPolicy.Retention, time: Timestamp) -> ArraySlice<
        RemoteSegment
    > {
        let start = max(self.logStartOffset, log.logStartOffset)
        var rest = self.byteCount + log.leastByteCount(from: self.endOffset)
        return self.segments.prefix { segment in
            rest -= Int64(segment.batchBytes)
            let isSurplus = retention.bytes >= 0 && rest >= retention.bytes
            let isOld = segment.age.isPast(retention: retention.milliseconds, at: time)
            return segment.endOffset <= start || (segment.endOffset <= retention.heldOffset && (isSurplus || isOld))
        }
    }
}

/// The configs of a topic that affect its objects.
package struct TierPolicy: Equatable, Sendable {
    /// A negative value means no limit.
    package struct Retention: Equatable, Sendable {
        package var bytes: Int64
        package var milliseconds: Int64
        /// The records from here on wait for the topic's table.
        package var heldOffset = Offset(Int64.max)

        package init(bytes: Int64 = -1, milliseconds: Int64 = -1) {
            self.bytes = bytes
            self.milliseconds = milliseconds
        }
    }

    /// `remote.log.copy.disable`
    package var isUploadDisabled = false
    /// `retention.*`, for both tiers.
    package var retention = Retention()
    /// `local.retention.*`; without limits for a compacted topic, which gives nothing up.
    package var localRetention = Retention()
    /// `unclean.leader.election.enable`
    package var allowsUncleanElection = false
    /// `file.delete.delay.ms`: how long an object stays after a confirmed manifest has dropped it, for reads on their way.
    package var deleteDelay = Interval.seconds(60)

    package init() {}
}
