import Core

/// The configs that choose where the records of a topic are stored.
package enum CloudConfigKey {
    /// Of a topic: `local` or `cloud`. It is fixed when the topic is created.
    package static let storage = "apus.storage"
    /// Of brokers: the value of `storage` for new topics.
    package static let defaultStorage = "apus.log.storage"
    /// Of a topic: whether its closed segments are uploaded.
    package static let tiering = "remote.storage.enable"
    /// The value of `storage` for a cloud topic.
    package static let cloud = "cloud"

    /// Whether a value of `storage` or `defaultStorage` means a cloud topic.
    package static func isCloud(_ value: String?) -> Bool { value?.trimmed == Self.cloud }

    /// Whether a topic with these configs is a tiered or a cloud topic.
    package static func needsObjectStore(_ configs: [String: String]) -> Bool {
        Self.isCloud(configs[Self.storage]) || configs[Self.tiering]?.trimmed.lowercased() == "true"
    }
}
