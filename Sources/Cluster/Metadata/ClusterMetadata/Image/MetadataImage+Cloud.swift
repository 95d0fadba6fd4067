import Core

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
