/// The level of a node's release, from the features that it registers. None is finalized, so Kafka can read the metadata.
///
/// | level | node |
/// |---|---|
/// | 0 | Kafka, or a registration that a release before 0.4.0 has left |
/// | 4 | Apus 0.4.0, during a rolling upgrade |
/// | 5 | this release |
package enum ReleaseFeature {
    package static let name = "apus.release"
    /// Raise it in a release whose stored formats or rules must wait for the end of a rolling upgrade. The rules that ask
    /// `isUpgraded` today must then ask only for Apus, or they would pause during that upgrade.
    package static let level: Int16 = 5
    package static let range = FeatureRange(min: 0, max: Self.level)
    package static let previousLevel: Int16 = 4
    /// Release 0.4.0 registers this feature instead of a level.
    package static let previousName = "apus.roles"

    /// What every node registers. Release 0.4.0 takes a node without the last two for one of Kafka.
    package static let registered: [String: FeatureRange] = [
        Self.name: Self.range,
        Self.previousName: FeatureRange(min: 0, max: 1),
        "apus.tables": FeatureRange(min: 0, max: 1),
    ]

    package static func level(of features: [String: FeatureRange]) -> Int16 {
        features[Self.name]?.max ?? (features[Self.previousName] == nil ? 0 : Self.previousLevel)
    }

    /// Whether the node enforces roles, tables and deletion protection, which Kafka would ignore.
    package static func isApus(_ features: [String: FeatureRange]) -> Bool {
        Self.level(of: features) >= Self.previousLevel
    }

    /// Whether the node runs this release or a later one.
    package static func isCurrent(_ features: [String: FeatureRange]) -> Bool { Self.level(of: features) >= Self.level }
}

extension MetadataImage {
    /// Whether every registered broker and controller runs this release or a later one. It is false again while a node of
    /// Kafka is registered.
    package var isUpgraded: Bool {
        self.brokers.values.allSatisfy { ReleaseFeature.isCurrent($0.features) }
            && self.controllers.values.allSatisfy { ReleaseFeature.isCurrent($0.features) }
    }

    /// Why the cluster cannot use a feature that Kafka lacks; nil if all nodes run Apus.
    package var kafkaRefusal: String? {
        let broker = self.brokers.values.filter { !ReleaseFeature.isApus($0.features) }.map(\.id).min()
        return broker.map { "broker \($0) \(Self.kafkaRemedy)" } ?? self.kafkaControllerRefusal
    }

    /// The same for a feature that only the controllers enforce. Any of them may become the active one.
    package var kafkaControllerRefusal: String? {
        if let version = self.metadataVersion, version < .controllerRegistration {
            return "metadata.version is too old to show the releases of the controllers; run 'apus features upgrade'"
        }
        let controller = self.controllers.values.filter { !ReleaseFeature.isApus($0.features) }.map(\.id).min()
        return controller.map { "controller \($0) \(Self.kafkaRemedy)" }
    }

    private static let kafkaRemedy = "needs this release of Apus for this; upgrade it, or unregister it if it is gone"
}
