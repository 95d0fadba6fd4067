/// The feature by which a node registers its release. It is never finalized, so Kafka can still read the metadata.
package enum ReleaseFeature {
    package static let name = "apus.release"
    /// Raise it in a release whose stored formats or rules must wait for the end of a rolling upgrade.
    package static let level: Int16 = 5
    package static let range = FeatureRange(min: 0, max: Self.level)
    /// From this level on, share groups keep failed jobs, and groups begin at the start of added partitions.
    package static let unfinishedRecordsLevel: Int16 = 5
    /// From this level on, a table removes the rows of truncated records, so an append table may have delete files.
    package static let tableCutsLevel: Int16 = 5
    /// From this level on, an import of schemas needs consent to reuse an id. The mirrors of earlier releases cannot give it.
    package static let reusedIDsLevel: Int16 = 5
    /// From this level on, a mirror appends a commit marker only when all partitions have the transaction.
    package static let stagedCommitsLevel: Int16 = 5
    /// From this level on, a broker answers a query for the fingerprints of a commit. Earlier ones would write the markers.
    package static let commitProofsLevel: Int16 = 5

    /// Whether a node with these features runs this release or a later one.
    package static func isCurrent(_ features: [String: FeatureRange]) -> Bool {
        features[Self.name]?.contains(Self.level) == true
    }
}

extension MetadataImage {
    /// Whether every registered broker and controller runs this release or a later one. It is false again while a node of
    /// an earlier release or of Kafka is registered.
    package var isUpgraded: Bool { self.hasRelease(ReleaseFeature.level) }

    /// The same for a fixed level, so it stays true during later upgrades. A rule that prevents a loss must use this.
    package func hasRelease(_ level: Int16) -> Bool {
        self.brokers.values.allSatisfy { $0.features[ReleaseFeature.name]?.contains(level) == true }
            && self.controllers.values.allSatisfy { $0.features[ReleaseFeature.name]?.contains(level) == true }
    }
}
