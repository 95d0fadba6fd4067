import ApusCore
package import StoredObjects

/// Decides what becomes of the closed logs of one cloud partition, which it takes newest first.
package struct CacheReview: Sendable {
    private let manifest: Manifest?
    private let allowsUncleanElection: Bool
    private let hasSeenOlderStore: Bool
    /// Whether a newer log has shown missing records. A log whose mark a power loss has emptied may have them.
    private var isLacking = false

    package enum Disposition: Equatable, Sendable {
        /// The store has all of its acknowledged records, or the topic was deleted.
        case delete
        /// The store has those that are known. It stays for `apus.log.stray.delete.delay.ms`.
        case expire
        /// The operator has given up its records. It stays until an operator deletes it.
        case keep
    }

    package enum Verdict: Equatable, Sendable {
        case settle(Disposition)
        /// No later owner has written a manifest yet.
        case wait
        case stop(Disagreement)
    }

    /// - Parameter manifest: trusted; nil if the topic was deleted.
    package init(manifest: Manifest?, allowsUncleanElection: Bool, hasSeenOlderStore: Bool) {
        self.manifest = manifest
        self.allowsUncleanElection = allowsUncleanElection
        self.hasSeenOlderStore = hasSeenOlderStore
    }

    /// Judges the closed log in `path`.
    package mutating func judge(_ claim: CacheClaim, path: String, isOfOtherStore: Bool) -> Verdict {
        guard let manifest = self.manifest else { return .settle(.delete) }
        guard !isOfOtherStore else { return .settle(.keep) }
        guard manifest.id.epoch > claim.epoch else { return .wait }
        if let missing = claim.missing(from: manifest.epochs, endOffset: manifest.endOffset) {
            self.isLacking = true
            let found = Disagreement.onlyInCache(cause: CacheClaim.describe(missing: missing, path: path))
            return found.stops(allowsUncleanElection: self.allowsUncleanElection) ? .stop(found) : .settle(.keep)
        }
        // An owner that ran during a rollback writes manifests that list lost segments. The next start cannot tell such a
        // store from any other older store.
        if self.hasSeenOlderStore { return .settle(.keep) }
        if claim.isFinal { return .settle(.delete) }
        return .settle(self.isLacking ? .keep : .expire)
    }
}
