package import ApusCore
package import StoredObjects

/// What a new leader does about the manifest of a partition that is or was tiered.
///
/// Only a log without records of its own is replaced, unless the topic allows unclean elections.
package enum StartVerdict: Equatable, Sendable {
    /// The log continues the manifest. The store has had the records below `requiredEnd`, and gets them again first.
    case resume(requiredEnd: Offset)
    /// The store has an outdated version of records that the log has too. They are uploaded again.
    case uploadAgain
    /// The store has all that the log has, or may lose. A leader that does not serve yet continues at the manifest's end.
    case replaceLog(cause: String)
    /// Tiering is switched off, and the leader may begin to empty the store.
    case purge
    /// Read the manifest again later.
    case wait
    /// Report the disagreement, and read again later, because an operator may mend the store.
    case stop(Disagreement)

    /// For a manifest that cannot be read. After tiering was switched off, a log that needs the store reports the damage
    /// in its retrieval.
    package init(damage: DamagedObject, isLocal: Bool, hasRemoteRecords: Bool) {
        if isLocal {
            self = hasRemoteRecords ? .wait : .purge
        } else {
            self = .stop(.damagedManifest(damage))
        }
    }

    init(continuing manifest: Manifest, log: LocalLog, isOnlyReplica: Bool, policy: TierPolicy) {
        if let cause = log.divergence(from: manifest, isOnlyReplica: isOnlyReplica) {
            self = Self.replaceLog(cause: cause).unless(.diverged(cause: cause), policy: policy)
        } else if let cause = log.contradiction(to: manifest) {
            self = .replaceLog(cause: cause)
        } else if let gap = log.gap(after: manifest) {
            self = .stop(.storeLacks(gap, storedEnd: manifest.endOffset))
        } else if manifest.isOfLocalTopic, log.outdates(manifest) {
            self = .uploadAgain
        } else {
            // Segments before the first manifest would pass for a store that has lost its manifests.
            self = .resume(requiredEnd: manifest.id.epoch < 0 ? 0 : min(log.storedEnd, log.committedEnd))
        }
    }

    init(purging manifest: Manifest, log: LocalLog, policy: TierPolicy) {
        if let gap = log.gap(after: manifest) {
            self = .stop(.storeLacks(gap, storedEnd: manifest.endOffset))
        } else if !manifest.segments.isEmpty, let cause = log.contradiction(to: manifest) {
            self = Self.purge.unless(.onlyInStore(cause: cause), policy: policy)
        } else {
            self = .purge
        }
    }

    private func unless(_ disagreement: Disagreement, policy: TierPolicy) -> StartVerdict {
        disagreement.stops(allowsUncleanElection: policy.allowsUncleanElection) ? .stop(disagreement) : self
    }
}

extension LocalLog {
    /// Whether a compaction on the disk may have removed the tombstones of values in `manifest`, and the log can replace it.
    fileprivate func outdates(_ manifest: Manifest) -> Bool {
        !manifest.segments.isEmpty && max(self.compactedEnd, self.copiedGapsEnd) > manifest.endOffset
            && self.committedEnd >= manifest.endOffset && self.segments[0].offsets.lowerBound <= self.logStartOffset
    }

    /// Why the log has records that were written without knowledge of those in `manifest`; nil if it has none.
    ///
    /// Records of an earlier leader epoch than the store's do not count: their successor has truncated them.
    fileprivate func divergence(from manifest: Manifest, isOnlyReplica: Bool) -> String? {
        let end = min(self.endOffset, manifest.endOffset)
        if let offset = self.unverifiedOffset, offset < end,
            // With an older copy of the metadata, a leader epoch is used twice.
            isOnlyReplica || self.epochs.epoch(before: end) != manifest.epochs.epoch(before: end)
        {
            return "the log has taken records from offset \(offset) on, where the store has others"
        }
        guard self.segments[0].offsets.lowerBound < self.endOffset, self.contradiction(to: manifest) != nil,
            let own = self.epochs.last(where: { $0.startOffset < self.endOffset }),
            let stored = manifest.epochs.last?.epoch, own.epoch > stored
        else { return nil }
        return "the log has records of leader epoch \(own.epoch) from offset \(own.startOffset) on, but the store has "
            + "earlier ones up to offset \(manifest.endOffset)"
    }
}

extension [Manifest.EpochStart] {
    /// The leader epoch of the record before `offset`; nil if it is unknown.
    package func epoch(before offset: Offset) -> LeaderEpoch? { self.last { $0.startOffset < offset }?.epoch }
}
