package import Core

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

    /// The first producer id of the next block, in a cluster with an object store.
    ///
    /// The store may have records of producers that this metadata does not know, if it is from an older copy. A new producer
    /// with such an id would have its batches taken for duplicates. So the ids keep up with the clock: a thousand for each
    /// millisecond. They stay below 2^53 for JSON's sake, until the year 2248.
    package func nextProducerID(at time: Timestamp) -> ProducerID {
        max(self.nextProducerID ?? 0, MetadataLeap.producerIDMin(at: time, offset: self.lastOffset))
    }
}
