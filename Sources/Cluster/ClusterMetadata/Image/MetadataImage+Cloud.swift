import ApusCore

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

/// The feature that a broker with an object store registers. It is never finalized, so other brokers can join the cluster.
package enum CloudFeature {
    package static let name = "apus.cloud.store"
    /// From this level on, a replica downloads the records that it lacks when tiering is switched off. Release 0.2.0 has
    /// level 1.
    package static let retrievalLevel: Int16 = 2
    package static let range = FeatureRange(min: 0, max: Self.retrievalLevel)
}

extension BrokerRegistration {
    /// Whether the broker can have replicas of tiered and cloud topics.
    package var hasObjectStore: Bool { self.features[CloudFeature.name]?.contains(1) ?? false }

    /// Whether the broker has an object store, and would give up its records when tiering is switched off.
    package var dropsRemoteRecords: Bool {
        self.hasObjectStore && self.features[CloudFeature.name]?.contains(CloudFeature.retrievalLevel) == false
    }
}

extension MetadataImage {
    /// Whether the object store has the topic's records, and its one replica is only a cache.
    package func isCloudTopic(_ name: String) -> Bool {
        CloudConfigKey.isCloud(self.configurations[.topic(name)]?[CloudConfigKey.storage])
    }

    /// Whether the topic is a tiered or a cloud topic.
    package func needsObjectStore(topic name: String) -> Bool {
        self.configurations[.topic(name)].map(CloudConfigKey.needsObjectStore) ?? false
    }
}
