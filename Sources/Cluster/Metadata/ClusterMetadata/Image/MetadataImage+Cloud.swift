import Core

/// The feature that a broker with an object store registers. It is never finalized, so other brokers can join the cluster.
package enum CloudFeature {
    package static let name = "apus.cloud.store"
    /// Release 0.4.0 looks for level 2 before it switches tiering off.
    package static let range = FeatureRange(min: 0, max: 2)
}

extension BrokerRegistration {
    /// Whether the broker can have replicas of tiered and cloud topics.
    package var hasObjectStore: Bool { self.features[CloudFeature.name]?.contains(1) ?? false }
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
