package import Core

/// The registration of a broker, and its state.
package struct BrokerRegistration: Hashable, Sendable {
    package var id: NodeID
    package var epoch: BrokerEpoch
    /// The id of the broker process. It changes with a restart.
    package var incarnationID: KafkaUUID
    /// The endpoints by listener name, ascending by name.
    package var endpoints: [Endpoint]
    /// The supported feature levels.
    package var features: [String: FeatureRange]
    package var rack: String?
    /// A fenced broker leads no partitions, is in no ISR and is hidden from clients.
    package var isFenced: Bool
    package var isInControlledShutdown: Bool
    /// The online log directories.
    package var logDirectories: [KafkaUUID]
    /// Log directories that get no new replicas (KIP-1066); nil until the broker reports them.
    package var cordonedLogDirectories: [KafkaUUID]?

    package init(
        id: NodeID, epoch: BrokerEpoch, incarnationID: KafkaUUID, endpoints: [Endpoint] = [],
        features: [String: FeatureRange] = [:], rack: String? = nil, isFenced: Bool = true,
        isInControlledShutdown: Bool = false, logDirectories: [KafkaUUID] = [],
        cordonedLogDirectories: [KafkaUUID]? = nil
    ) {
        self.id = id
        self.epoch = epoch
        self.incarnationID = incarnationID
        self.endpoints = endpoints
        self.features = features
        self.rack = rack
        self.isFenced = isFenced
        self.isInControlledShutdown = isInControlledShutdown
        self.logDirectories = logDirectories
        self.cordonedLogDirectories = cordonedLogDirectories
    }

    /// Whether the broker can lead partitions and join an ISR.
    package var isActive: Bool { !self.isFenced && !self.isInControlledShutdown }

    /// The endpoint of a listener; nil if there is none.
    package func endpoint(listener: String) -> Endpoint? {
        self.endpoints.first { $0.name == listener }
    }

    /// Whether `directory` is online.
    package func hasOnlineDirectory(_ directory: KafkaUUID) -> Bool {
        DirectoryID.isOnline(directory, online: self.logDirectories)
    }

    /// Whether the log directory of this broker's replica of `partition` is online; nil if it has no such replica.
    package func isDirectoryOnline(of partition: PartitionState) -> Bool? {
        partition.directory(of: self.id).map { self.hasOnlineDirectory($0) }
    }

    /// The directory of a new replica: the only one, or "unassigned" if the broker has to choose.
    package var defaultDirectory: KafkaUUID {
        self.logDirectories.count == 1 ? self.logDirectories[0] : DirectoryID.unassigned
    }

    /// The lists of directories are searched for each new topic.
    package static let logDirectoriesMax = 256

    /// Whether all log directories are cordoned, so that the broker gets no new replicas.
    package var isCordoned: Bool {
        guard let cordoned = self.cordonedLogDirectories, !self.logDirectories.isEmpty else { return false }
        return self.logDirectories.allSatisfy { cordoned.contains($0) }
    }
}

/// The address of a listener.
package struct Endpoint: Hashable, Sendable {
    /// The listener name, such as `PLAINTEXT`.
    package var name: String
    package var host: String
    package var port: UInt16
    /// Kafka's id of the security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
    package var securityProtocol: Int16

    package init(name: String, host: String, port: UInt16, securityProtocol: Int16) {
        self.name = name
        self.host = host
        self.port = port
        self.securityProtocol = securityProtocol
    }
}
