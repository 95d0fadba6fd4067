import Core

/// The topic config with which the controller refuses to delete a topic, also for super users.
package enum DeletionProtection {
    /// The name of the config, and of the feature by which release 0.4.0 sees that a controller enforces it.
    package static let key = "apus.deletion.protection"
    package static let range = FeatureRange(min: 0, max: 1)
    /// Why a protected topic is not deleted, with the remedy.
    package static let explanation = "the topic is protected against deletion; first set its config \(Self.key)=false"

    /// Whether a topic with these configs of its own is protected.
    package static func isOn(in configs: [String: String]) -> Bool { configs[Self.key]?.trimmed.lowercased() == "true" }
}
