import Core

/// The topic config with which the controller refuses to delete a topic, also for super users.
package enum DeletionProtection {
    /// The name of the config, and of the feature that controllers register if they enforce it. It is never finalized.
    package static let key = "apus.deletion.protection"
    package static let range = FeatureRange(min: 0, max: 1)
    /// Why a protected topic is not deleted, with the remedy.
    package static let explanation = "the topic is protected against deletion; first set its config \(Self.key)=false"

    /// Whether a topic with these configs of its own is protected.
    package static func isOn(in configs: [String: String]) -> Bool { configs[Self.key]?.trimmed.lowercased() == "true" }

    /// Why the cluster cannot promise the protection; nil if it can. Any controller may become the active one.
    package static func refusal(in image: MetadataImage) -> String? {
        if let version = image.metadataVersion, version < .controllerRegistration {
            return "metadata.version is too old for \(Self.key); run 'apus features upgrade'"
        }
        let old = image.controllers.values.filter { $0.features[Self.key] == nil }.map(\.id).min()
        return old.map { "controller \($0) would ignore \(Self.key); upgrade it, or unregister it if it is gone" }
    }
}
