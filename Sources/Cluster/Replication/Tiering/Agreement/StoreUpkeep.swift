/// Periodic work that relies on the store having every object that it has acknowledged.
package enum StoreUpkeep: Sendable {
    /// Deletes local segments of a topic.
    case retention(isLocal: Bool)
    /// Writes a manifest. `isFirst` until the leader has a confirmed manifest of its own.
    case manifest(isFirst: Bool)
    /// Deletes objects that no manifest names.
    case collection
}

extension FormerOwners.StoreAge {
    /// Whether `upkeep` may run. During `Disagreement.rolledBack`, all work waits that could lose the last copy of records.
    package func allows(_ upkeep: StoreUpkeep) -> Bool {
        guard self == .rolledBack else { return true }
        switch upkeep {
        // Manifests may list lost objects, so the local segments may be the only copy.
        case .retention(let isLocal): return isLocal
        // The first manifest continues the store's. A later one could list lost segments, which no successor uploads again.
        case .manifest(let isFirst): return isFirst
        // The manifests of the older store need objects that are garbage to this broker.
        case .collection: return false
        }
    }
}
