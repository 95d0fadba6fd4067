package import ApusCore
package import StoredObjects

/// What the new owner of a cloud partition does about the manifest that it has found.
package enum TakeoverVerdict: Equatable, Sendable {
    case rebuild(from: Manifest?)
    case stop(Disagreement)

    /// - Parameter claimedStore: the store of the latest closed log, compared with the cluster's; nil without such a log.
    package init(
        found: Result<Manifest?, DamagedObject>, of id: TopicIDPartition, in epoch: LeaderEpoch,
        claimedStore: StoreMatch?
    ) {
        let isStoreGivenUp = claimedStore == .other || claimedStore == .clusterHasNone
        switch found {
        case .failure(let damage) where isStoreGivenUp && damage == .missingManifest(of: id):
            // The first takeover in the new store has ended between its segments and its manifest.
            self = .rebuild(from: nil)
        case .failure(let damage):
            self = .stop(.damagedCloudManifest(damage, of: id))
        case .success(let manifest?) where manifest.id.epoch >= epoch:
            self = .stop(.laterOwner(key: manifest.key, epoch: epoch))
        case .success(let manifest):
            self = .rebuild(from: manifest)
        }
    }
}
