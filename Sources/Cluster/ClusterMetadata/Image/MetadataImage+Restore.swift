package import ApusCore

extension CloudConfigKey {
    /// Of all brokers, written by `apus cloud restore`: lower producer ids belong to the cluster that was restored.
    package static let firstProducerID = "apus.cloud.restored.producer.id"
}

extension MetadataImage {
    /// The first producer id of this cluster; nil unless it was restored from an object store.
    package var firstRestoredProducerID: ProducerID? {
        self.configurations[.defaultBroker]?[CloudConfigKey.firstProducerID].flatMap { Int64($0) }.map {
            ProducerID($0)
        }
    }
}
