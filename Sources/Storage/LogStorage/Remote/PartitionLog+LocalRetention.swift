package import ApusCore
package import StoredObjects

/// The local segments of a log whose older records are in the object store.
extension PartitionLog {
    /// The offsets and the size of each segment, ascending.
    package var segmentExtents: [(offsets: Range<Offset>, byteCount: Int)] {
        self.segments.enumerated().map { ($1.baseOffset..<max($1.baseOffset, self.endOffset(ofSegment: $0)), $1.size) }
    }

    /// Rolls the active segment if its records are past the local retention, so that it can be uploaded and deleted. Returns
    /// whether it did; flush the log then.
    package func rollIfPastLocalRetention(now: Timestamp) throws(LogError) -> Bool {
        guard self.configuration.storage != .local, !self.configuration.isUploadDisabled, self.active.size > 0,
            self.segmentCountPastLocalRetention(now: now) == self.segments.count
        else {
            return false
        }
        try self.changing { () throws(LogError) in try self.roll(at: self.logEndOffset, now: now) }
        return true
    }

    /// How many of the oldest segments can be deleted without a loss: those that the store has, if they are past the local
    /// retention or were compacted there, and those below the log start offset. Never the active segment.
    ///
    /// - Parameter manifest: confirmed or trusted; nil if none is known.
    package func droppableSegmentCount(manifest: Manifest?, now: Timestamp, highWatermark: Offset) -> Int {
        let uploadedEnd = manifest?.endOffset ?? 0
        let expired = self.segmentCountPastLocalRetention(now: now)
        // The stream of a cloud partition continues its manifest, so the records in between must be uploaded first.
        let deletedEnd =
            self.configuration.storage == .cloud ? min(self.logStartOffset, uploadedEnd) : self.logStartOffset
        let unneededEnd = max(deletedEnd, manifest?.compactedEnd ?? 0)
        var count = 0
        while count + 1 < self.segments.count {
            let end = self.segments[count + 1].baseOffset
            guard end <= highWatermark, end <= unneededEnd || count < expired && end <= uploadedEnd else { break }
            count += 1
        }
        return count
    }

    /// Whether a newer manifest than `manifest` could let this log delete a segment.
    package func awaitsManifest(after manifest: Manifest?, now: Timestamp) -> Bool {
        guard self.segments.count > 1 else { return false }
        if self.configuration.cleanupPolicy.contains(.compact) { return true }
        let expired = min(self.segmentCountPastLocalRetention(now: now), self.segments.count - 1)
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
        let own = self.epochs.entries.drop { $0.epoch == earlier.last?.epoch }
        guard !earlier.isEmpty, var epochs = LeaderEpochCache(earlier + own) else { return }
        _ = epochs.truncate(before: self.logStartOffset)
        try self.changing { () throws(LogError) in
            self.epochs = epochs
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
            return bytes >= 0 && rest >= bytes || milliseconds >= 0 && now - segment.newestTime > milliseconds
        }.count
    }
}
