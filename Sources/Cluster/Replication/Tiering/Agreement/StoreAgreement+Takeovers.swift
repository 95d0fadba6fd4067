package import Core
package import Wire

/// The log of a cloud partition that this broker has served and closed.
package protocol ClosedLog {
    var claim: CacheClaim { get }
    var path: String { get }
    func isOfOtherStore(than identity: KafkaUUID) -> Bool
}

extension ClosedLog {
    /// Says which of its acknowledged records the store lacks.
    package func describe(missing offsets: Range<Offset>) -> String {
        "the object store lacks the acknowledged records \(offsets.lowerBound) to \(offsets.upperBound - 1), as the log in "
            + "\(self.path) shows"
    }
}

/// Cloud partitions. Closed logs outlive their replica, so these decisions use none of its state. Lists of closed logs
/// begin with the oldest, and `store` is the identity of the cluster's store.
extension StoreAgreement {
    package enum Disposition: Equatable, Sendable {
        /// The store has all of its acknowledged records, or the topic was deleted.
        case delete
        /// The store has those that are known. It stays for `apus.log.stray.delete.delay.ms`.
        case expire
        /// The operator has given up its records. It stays until an operator deletes it.
        case keep
    }

    /// The manifest from which the new owner in `epoch` rebuilds its log.
    ///
    /// - Parameter claimedStore: the store of the latest closed log, compared with the cluster's; nil without such a log.
    package static func takeOver(
        _ id: TopicIDPartition, in epoch: LeaderEpoch, found: Result<Manifest?, DamagedObject>,
        claimedStore: StoreMatch?
    ) -> Result<Manifest?, Disagreement> {
        let isStoreGivenUp = claimedStore == .other || claimedStore == .clusterHasNone
        switch found {
        case .failure(let damage) where isStoreGivenUp && damage == .missingManifest(of: id):
            // The first takeover in the new store has ended between its segments and its manifest.
            return .success(nil)
        case .failure(let damage):
            return .failure(.damagedCloudManifest(damage, of: id))
        case .success(let manifest?) where manifest.id.epoch >= epoch:
            return .failure(.laterOwner(key: manifest.key, epoch: epoch))
        case .success(let manifest):
            return .success(manifest)
        }
    }

    /// The closed logs that may continue `manifest`. After a store was given up, the last log begins the partition in the
    /// new store.
    package static func replayable<Log: ClosedLog>(_ logs: [Log], after manifest: Manifest?, store: KafkaUUID) -> [Log]
    {
        if let last = logs.last, last.isOfOtherStore(than: store), manifest?.id.epoch ?? .unknown < 0 { return [last] }
        return logs.filter { !$0.isOfOtherStore(than: store) }
    }

    /// The closed logs to keep when a takeover gives up the records that `lacking` claim. A log whose mark proves nothing
    /// may have the records too. The other logs keep their marks until the upload.
    package static func kept<Log: ClosedLog>(_ logs: [Log], lacking: [Log]) -> [Log] {
        lacking + logs.filter { $0.claim.epoch < 0 }
    }

    /// Decides what becomes of the closed logs of a partition. A log waits until a later owner has written a manifest.
    ///
    /// - Parameter manifest: trusted; nil if the topic was deleted.
    package static func review<Log: ClosedLog>(
        _ logs: [Log], by manifest: Manifest?, store: KafkaUUID, allowsUncleanElection: Bool, hasSeenOlderStore: Bool
    ) -> [(log: Log, verdict: Result<Disposition, Disagreement>)] {
        // A log whose mark a power loss has emptied is judged last. It may have what another log shows as missing.
        var isLacking = false
        return logs.reversed().compactMap { log -> (log: Log, verdict: Result<Disposition, Disagreement>)? in
            guard let manifest else { return (log, .success(.delete)) }
            guard !log.isOfOtherStore(than: store) else { return (log, .success(.keep)) }
            guard manifest.id.epoch > log.claim.epoch else { return nil }
            if let missing = log.claim.missing(from: manifest.epochs, endOffset: manifest.endOffset) {
                isLacking = true
                let loss = Disagreement.onlyInCache(cause: log.describe(missing: missing))
                return (
                    log, loss.stops(allowsUncleanElection: allowsUncleanElection) ? .failure(loss) : .success(.keep)
                )
            }
            // An owner that ran during a rollback writes manifests that list lost segments. The next start cannot tell
            // such a store from any other older store.
            if hasSeenOlderStore { return (log, .success(.keep)) }
            if log.claim.isFinal { return (log, .success(.delete)) }
            return (log, .success(isLacking ? .keep : .expire))
        }
    }
}
