package import ApusCore
package import StoredObjects

/// Whether the leader of a partition whose tiering is switched off may begin to empty the store.
package enum PurgeVerdict: Equatable, Sendable {
    case purge
    /// The log has left these offsets to the store, and the manifest lacks them. A new manifest would make garbage of their
    /// segments.
    case storeLacks(Range<Offset>)
    /// The store may have the last copy of records, and the topic does not allow unclean elections.
    case keep(cause: String)

    /// - Parameter manifest: the current one, which is not of a later leader.
    package init(log: LocalLog, manifest: Manifest, policy: TierPolicy) {
        if let gap = log.gap(after: manifest) {
            self = .storeLacks(gap)
        } else if let cause = log.loss(from: manifest, policy: policy) {
            self = .keep(cause: cause)
        } else {
            self = .purge
        }
    }
}
