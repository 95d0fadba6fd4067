package import ApusCore
package import StoredObjects

/// What a new leader of a tiered partition does about the manifest that it has found.
///
/// Where the log and the store disagree, it keeps both. Only a log without records of its own is replaced, unless the topic
/// allows unclean elections.
package enum StartVerdict: Equatable, Sendable {
    /// The log continues the manifest. The store has had the records below `requiredEnd`, and gets them again first.
    case resume(requiredEnd: Offset)
    /// The store has an outdated version of records that the log has too. They are uploaded again.
    case uploadAgain
    /// The store has all that the log has, or may lose. A leader that does not serve yet continues at the manifest's end.
    case replaceLog(cause: String)
    /// The log may have acknowledged records at offsets at which the store has others.
    case diverged(cause: String)
    /// The log has left these offsets to the store, which lacks them.
    case storeLacks(Range<Offset>)
    /// Another leader has followed this one, or the metadata is older than the store.
    case laterLeader

    /// The circumstances of an election.
    package struct Leadership: Equatable, Sendable {
        package var epoch: LeaderEpoch
        package var isOnlyReplica: Bool
        package var allowsUncleanElection: Bool

        package init(epoch: LeaderEpoch, isOnlyReplica: Bool, allowsUncleanElection: Bool) {
            self.epoch = epoch
            self.isOnlyReplica = isOnlyReplica
            self.allowsUncleanElection = allowsUncleanElection
        }
    }

    /// - Parameter wasLocal: whether the manifest was written while tiering was switched off.
    package init(log: LocalLog, manifest: Manifest, wasLocal: Bool, leadership: Leadership) {
        guard manifest.id.epoch <= leadership.epoch else {
            self = .laterLeader
            return
        }
        if let cause = log.divergence(from: manifest, isOnlyReplica: leadership.isOnlyReplica) {
            self = leadership.allowsUncleanElection ? .replaceLog(cause: cause) : .diverged(cause: cause)
        } else if let cause = log.contradiction(to: manifest) {
            self = .replaceLog(cause: cause)
        } else if let gap = log.gap(after: manifest) {
            self = .storeLacks(gap)
        } else if wasLocal, log.outdates(manifest) {
            self = .uploadAgain
        } else {
            // Segments before the first manifest would pass for a store that has lost its manifests.
            self = .resume(requiredEnd: manifest.id.epoch < 0 ? 0 : min(log.storedEnd, log.committedEnd))
        }
    }

    /// Whether records that the leader takes could be dropped later.
    package var forbidsWrites: Bool {
        switch self {
        case .replaceLog, .diverged, .laterLeader: true
        case .resume, .uploadAgain, .storeLacks: false
        }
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
