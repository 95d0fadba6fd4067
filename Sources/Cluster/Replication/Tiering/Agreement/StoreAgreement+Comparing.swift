import Configuration
package import Core
package import Wire

/// The new leader of a partition that is or was tiered. Only a log without records of its own is replaced, unless the
/// topic allows unclean elections.
extension StoreAgreement {
    package enum OnManifest: Equatable, Sendable {
        /// The log continues the manifest. The store has had the records below `requiredEnd`, and gets them again first.
        /// It has also had those below `wantedEnd`, and gets them as soon as the high watermark has passed them again.
        case resume(requiredEnd: Offset, wantedEnd: Offset)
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
        /// The leader has no work in the store.
        case end

        /// Whether a held leader serves before its first manifest. Its log is ahead of an older store, whose repair may be slow.
        package func endsHold(after manifest: Manifest) -> Bool {
            switch self {
            case .resume(let requiredEnd, _): requiredEnd > manifest.endOffset
            case .uploadAgain, .stop(.storeLacks): true
            case .replaceLog, .purge, .wait, .stop, .end: false
            }
        }
    }

    /// The leader in `epoch` has read the current manifest, which is blank if the store has none.
    ///
    /// - Parameter policy: nil if the replica has another role or storage than at the read, or is being truncated.
    package mutating func compare(
        _ log: LocalLog, with found: Result<Manifest, DamagedObject>, in epoch: LeaderEpoch, policy: TierPolicy?,
        isPurging: Bool, isRepeated: Bool
    ) -> OnManifest {
        switch found {
        case .failure(let damage):
            guard isPurging else { return .stop(.damagedManifest(damage)) }
            // A log that needs the store reports the damage in its retrieval.
            return log.hasRemoteRecords ? .wait : .purge
        case .success(let manifest) where manifest.id.epoch > epoch:
            guard policy != nil else { return .end }
            self.conclude(.disputed(epoch))
            // At the first read, the metadata is usually about to end this leadership.
            return isRepeated ? .stop(.laterLeader(key: manifest.key, epoch: epoch)) : .wait
        case .success(let manifest) where isPurging:
            guard manifest.id.epoch >= 0 else { return .end }
            guard let policy else { return .wait }
            if let gap = log.gap(after: manifest) { return .stop(.storeLacks(gap, storedEnd: manifest.endOffset)) }
            guard !manifest.segments.isEmpty, let cause = log.contradiction(to: manifest) else { return .purge }
            let loss = Disagreement.onlyInStore(cause: cause)
            return loss.stops(allowsUncleanElection: policy.allowsUncleanElection) ? .stop(loss) : .purge
        case .success(let manifest):
            guard let policy else { return .end }
            if let cause = log.divergence(from: manifest) {
                self.conclude(.disputed(epoch))
                let divergence = Disagreement.diverged(cause: cause)
                let stops = divergence.stops(allowsUncleanElection: policy.allowsUncleanElection)
                return stops ? .stop(divergence) : .replaceLog(cause: cause)
            }
            if let cause = log.contradiction(to: manifest) {
                self.conclude(.disputed(epoch))
                return .replaceLog(cause: cause)
            }
            // New records contradict nothing in a store that ends before the log.
            self.conclude(.open)
            if let gap = log.gap(after: manifest) { return .stop(.storeLacks(gap, storedEnd: manifest.endOffset)) }
            if manifest.isOfLocalTopic, log.outdates(manifest) { return .uploadAgain }
            // Segments before the first manifest would pass for a store that has lost its manifests.
            // So wanted records are uploaded only after the first manifest.
            let requiredEnd = manifest.id.epoch < 0 ? 0 : min(log.storedEnd, log.committedEnd)
            return .resume(requiredEnd: requiredEnd, wantedEnd: min(log.storedEnd, log.endOffset))
        }
    }

    /// The leader has carried out `OnManifest.replaceLog`.
    package mutating func logReplaced() { self.conclude(.open) }

    private mutating func conclude(_ comparison: Comparison) {
        guard self.storage == .tiered else { return }
        self.comparison = comparison
        if case .disputed = comparison { self.manifest = nil }
    }
}

extension LocalLog {
    /// Whether a compaction on the disk may have removed the tombstones of values in `manifest`, and the log can replace it.
    fileprivate func outdates(_ manifest: Manifest) -> Bool {
        !manifest.segments.isEmpty && max(self.compactedEnd, self.copiedGapsEnd) > manifest.endOffset
            && self.committedEnd >= manifest.endOffset && !self.hasRemoteRecords
    }

    /// Why the log has records that were written without knowledge of those in `manifest`; nil if it has none.
    ///
    /// Records of an earlier leader epoch than the store's do not count: their successor has truncated them.
    fileprivate func divergence(from manifest: Manifest) -> String? {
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
