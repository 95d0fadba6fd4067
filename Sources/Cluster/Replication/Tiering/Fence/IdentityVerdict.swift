package import Core
package import Wire

/// What a broker does about the identity of its store.
///
/// Each broker that finds an empty store writes an identity of its own and proposes it. The controller records the first,
/// so a broker with another store does not find it there.
package enum IdentityVerdict: Equatable, Sendable {
    /// The store is the cluster's.
    case accept
    /// Write a new identity, and check again.
    case create
    /// Ask the controller to record this identity, and check again.
    case propose(KafkaUUID)
    /// Do not use the store. The text follows its name.
    case refuse(String)

    /// - Parameters:
    ///   - found: the identities in the store.
    ///   - isUsed: whether the store has notices.
    ///   - recorded: the identity in the metadata.
    ///   - accepted: the identity that this process has accepted before.
    package init(found: [StoreIdentity], isUsed: Bool, recorded: KafkaUUID?, accepted: KafkaUUID?, clusterID: String) {
        if found.contains(where: { $0.id == recorded }) {
            self = .accept
        } else if recorded == nil, let accepted, found.contains(where: { $0.id == accepted }) {
            self = .propose(accepted)
        } else if let other = found.first(where: { $0.clusterID != clusterID }) {
            self = .refuse("belongs to the cluster \(other.clusterID); give each cluster its own directory or prefix")
        } else if let expected = recorded ?? accepted {
            self = .refuse(
                "lacks \(ObjectKeys.identity(expected)), so it is not the store of this cluster; mount it, or correct "
                    + "apus.cloud.store")
        } else if isUsed {
            self = .refuse(
                "was used by a cluster with the same id, but with other metadata; use 'apus cloud restore', or an empty "
                    + "store. If it is this cluster's, set the cluster config apus.cloud.identity to its id")
        } else {
            self = found.map(\.id).min().map { .propose($0) } ?? .create
        }
    }
}
