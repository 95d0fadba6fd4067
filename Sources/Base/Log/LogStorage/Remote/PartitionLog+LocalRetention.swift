package import Core
package import Wire

/// The local segments of a log whose older records are in the object store.
extension PartitionLog {
    /// The offsets and the size of each segment, ascending.
    package var segmentExtents: [(offsets: Range<Offset>, byteCount: Int)] {
        self.segments.enumerated().map { ($1.baseOffset..<max($1.baseOffset, self.endOffset(ofSegment: $0)), $1.size) }
    }

    /// Rolls the active segment if its records are past the local retention, so that it can be uploaded and deleted. Returns
    /// whether it did; flush the log then.
    package func rollIfPastLocalRetention(now: Timestamp) throws(LogError) -> Bool {
        guard self.configuration.storage != .local, self.active.size > 0,
            self.segmentCountPastLocalRetention(now: now) == self.segments.count
        else {
            return false
        }
        try self.changing { () throws(LogError) in try self.roll(at: self.logEndOffset, now: now) }
        return true
    }

    /// How many of the oldest segments can be deleted: those below the manifest's end that are past the local retention,
    /// compacted in the store, or below the log start offset. Never the active segment.
    ///
    /// Even deleted records wait for the manifest, because a crash can undo a new log start offset.
    ///
    /// - Parameter manifest: confirmed or trusted; nil if none is known.
    package func droppableSegmentCount(manifest: Manifest?, now: Timestamp, highWatermark: Offset) -> Int {
        let uploadedEnd = manifest?.endOffset ?? 0
        let expired = self.segmentCountPastLocalRetention(now: now)
        let unneededEnd = max(self.logStartOffset, manifest?.compactedEnd ?? 0)
        var count = 0
        while count + 1 < self.segments.count {
            let end = self.segments[count + 1].baseOffset
            guard end <= highWatermark, end <= uploadedEnd, end <= unneededEnd || count < expired else { break }
            count += 1
        }
        return count
    }

    /// Notes a confirmed or trusted manifest in the mark, with the durability of `setStoreMark`.
    ///
    /// - Parameter store: the identity of its store.
    package func noteStored(_ manifest: Manifest, in store: KafkaUUID) throws(LogError) {
        try self.changeStoreMark { mark in
            mark.noteEnd(manifest.endOffset, in: store)
            mark.epoch = manifest.id.epoch
            mark.wasCompacted = self.configuration.cleanupPolicy.contains(.compact)
        }
    }

    /// Like `deleteSegments`. A tiered log first notes in its mark which of them are past the local retention.
    @discardableResult
    package func dropSegments(_ count: Int, now: Timestamp) throws(LogError) -> Int {
        let isTiered = count > 0 && self.configuration.storage == .tiered
        let expired = isTiered ? min(count, self.segmentCountPastLocalRetention(now: now)) : 0
        if expired > 0 {
            let end = self.segments[expired].baseOffset
            try self.changeStoreMark { $0.expiredEnd = end }
        }
        return try self.deleteSegments(count, now: now)
    }

    /// Without uploads, a log expires like a local one as soon as the store has nothing older. Advances the log start offset
    /// then, with the durability of `advanceLogStart`.
    package func expireWithoutUpload(now: Timestamp, highWatermark: Offset) throws(LogError) {
        guard self.configuration.isUploadDisabled, self.localStartOffset == self.logStartOffset else { return }
        try self.hideSegments(self.expiredSegmentCount(now: now, highWatermark: highWatermark))
    }

    /// Whether a newer manifest than `manifest` could let this log delete a segment.
    package func awaitsManifest(after manifest: Manifest?, now: Timestamp) -> Bool {
        guard self.segments.count > 1 else { return false }
        if self.configuration.cleanupPolicy.contains(.compact) { return true }
        let deleted = self.segmentCountBelowStart(highWatermark: self.logEndOffset)
        let expired = min(max(deleted, self.segmentCountPastLocalRetention(now: now)), self.segments.count - 1)
        return expired > 0 && self.segments[expired].baseOffset > manifest?.endOffset ?? 0
    }

    /// Takes the leader epochs before the first segment from `manifest`, in case their file was lost. The file survives
    /// kill -9 when this returns.
    package func adoptEpochs(of manifest: Manifest) throws(LogError) {
        let first = self.epochs.entries.first
        guard self.logStartOffset < first?.startOffset ?? self.logEndOffset else { return }
        let earlier = manifest.epochCache.entries.filter { entry in
            entry.startOffset < first?.startOffset ?? self.logEndOffset && first.map { entry.epoch <= $0.epoch } ?? true
        }
        guard !earlier.isEmpty else { return }
        try self.changing { () throws(LogError) in
            self.epochs.prepend(earlier)
            _ = self.epochs.truncate(before: self.logStartOffset)
            try self.writeEpochs()
        }
    }

    private func segmentCountPastLocalRetention(now: Timestamp) -> Int {
        let (bytes, milliseconds) = (
            self.configuration.localRetentionBytes, self.configuration.localRetentionMilliseconds
        )
        var rest = self.size
        return self.segments.prefix { segment in
            rest -= Int64(segment.size)
            // A timestamp in the future must not keep a segment on the disk (KAFKA-20609).
            let time = segment.newestTime > now ? segment.modified : segment.newestTime
            return bytes >= 0 && rest >= bytes || milliseconds >= 0 && now - time > milliseconds
        }.count
    }
}
