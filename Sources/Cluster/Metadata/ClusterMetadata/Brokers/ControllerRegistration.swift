package import Core

/// The registration of a controller (KIP-919).
package struct ControllerRegistration: Hashable, Sendable {
    package var id: NodeID
    package var incarnationID: KafkaUUID
    package var isZKMigrationReady: Bool
    /// The endpoints by listener name, ascending by name.
    package var endpoints: [Endpoint]
    package var features: [String: FeatureRange]

    /// A RegisterControllerRecord with this incarnation id removes the registration. It is not a version-4 UUID, so no
    /// process has it.
    ///
    /// Kafka's own record for that needs a `metadata.version` of 4.4, and Kafka 4.3 could not read the log any more.
    package static let removalID = KafkaUUID(high: 0, low: 94)

    package init(
        id: NodeID, incarnationID: KafkaUUID, isZKMigrationReady: Bool = false, endpoints: [Endpoint] = [],
        features: [String: FeatureRange] = [:]
    ) {
        self.id = id
        self.incarnationID = incarnationID
        self.isZKMigrationReady = isZKMigrationReady
        self.endpoints = endpoints
        self.features = features
    }
}
