import Configuration

/// Why the leader of a partition writes manifests.
package enum TierPurpose: Sendable {
    case tiered
    case cloud
    /// Tiering is switched off. What the store has of the partition is deleted when no replica needs it.
    case purge

    /// Nil if the leaders of a topic with these configs of its own leave the store alone.
    package init?(_ configs: [String: String]) {
        switch TopicStorage(overrides: configs) {
        case .tiered: self = .tiered
        case .cloud: self = .cloud
        case .local where TopicStorage.deletesRemoteRecords(overrides: configs): self = .purge
        case .local: return nil
        }
    }
}
