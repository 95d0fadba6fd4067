package import Core
package import Log

/// The locked directory of the metadata log.
package struct MetadataDirectory {
    package let directory: LogDirectory
    /// `directory.id` and `cluster.id` of its `meta.properties`.
    package let id: KafkaUUID
    package let clusterID: String

    package init(directory: LogDirectory, id: KafkaUUID, clusterID: String) {
        self.directory = directory
        self.id = id
        self.clusterID = clusterID
    }
}
