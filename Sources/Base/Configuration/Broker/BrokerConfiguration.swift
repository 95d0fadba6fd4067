package import Core

/// The validated configuration of a node.
///
/// Configs without a property are available in `settings` by their names.
package struct BrokerConfiguration: Hashable, Sendable {
    package let nodeID: NodeID
    package let roles: NodeRoles
    /// `broker.rack`: the zone of this node.
    package let rack: String?
    package let listeners: ListenerPlan
    package let quorum: ControllerQuorumConfiguration
    package let metadataLog: MetadataLogConfiguration
    package let liveness: LivenessConfiguration
    package let replication: ReplicationConfiguration
    /// Nil without an authorizer. Every operation is allowed then.
    package let authorizer: AuthorizerConfiguration?
    package let network: NetworkConfiguration
    package let log: BrokerLogConfiguration
    package let topicCreation: TopicCreationConfiguration
    /// The configuration of topics without their own configs.
    package let topicDefaults: TopicConfiguration
    package let offsetsTopic: InternalTopicConfiguration
    package let transactionTopic: InternalTopicConfiguration
    package let shareTopic: InternalTopicConfiguration
    /// `apus.http.listener`: the address that serves metrics and health. An empty host means all interfaces.
    package let httpListener: HTTPListenerAddress?
    /// Nil without `apus.cloud.store`.
    package let cloud: CloudConfiguration?
    package let management: ManagementConfiguration
    /// `apus.mirror.credentials.dir`; nil if this broker cannot mirror.
    package let mirrorDirectory: String?
    /// The values of all declared configs.
    package let settings: ConfigSettings
    /// The sources of the values.
    package let layers: ConfigLayers

    /// Creates the configuration from `layers`.
    ///
    /// - Throws: `ConfigurationError` with one line for each problem: origin, key, value and the expected value.
    package init(_ given: ConfigLayers) throws(ConfigurationError) {
        try BrokerConfigurationCheck.requireKRaft(given.properties)
        let layers = Self.withNodeID(given)
        let settings = try ConfigSettings.load(layers, table: .broker)
        let check = BrokerConfigurationCheck(layers: layers, settings: settings)
        let roles = try check.roles()
        let directories = settings.list(settings["log.dirs"] == .null ? "log.dir" : "log.dirs")
        self.layers = layers
        self.settings = settings
        self.roles = roles
        self.nodeID = try check.nodeID()
        self.rack = settings.string("broker.rack")
        self.listeners = try ListenerPlan(ListenerSource(layers: layers, settings: settings), roles: roles)
        self.quorum = ControllerQuorumConfiguration(settings)
        self.metadataLog = MetadataLogConfiguration(
            settings, directory: settings.string("metadata.log.dir") ?? directories[0])
        self.liveness = LivenessConfiguration(settings)
        self.replication = ReplicationConfiguration(settings)
        self.network = NetworkConfiguration(settings)
        self.log = BrokerLogConfiguration(settings, directories: directories)
        self.topicCreation = TopicCreationConfiguration(settings)
        self.topicDefaults = TopicConfiguration(layers: layers, overrides: [:])
        self.offsetsTopic = .offsets(settings)
        self.transactionTopic = .transactions(settings)
        self.shareTopic = .shares(settings, layers)
        self.httpListener = try check.httpListener()
        self.management = try ManagementConfiguration(
            ListenerSource(layers: layers, settings: settings), plan: self.listeners)
        self.mirrorDirectory = settings.string("apus.mirror.credentials.dir").flatMap { $0.isEmpty ? nil : $0 }
        self.cloud = try CloudConfiguration(settings, layers: layers)
        if roles.contains(.broker), TieringConfiguration.lacksStore(layers) {
            throw ConfigurationError(
                .missingKey,
                "remote.log.storage.system.enable=true needs apus.cloud.store: a shared directory or s3://bucket/prefix"
            )
        }
        try check.quorum(self.quorum, nodeID: self.nodeID, roles: roles)
        try check.relations()
        try check.unsupported()
        self.authorizer = try AuthorizerConfiguration(
            layers, settings: settings, listeners: self.listeners)
    }

    /// Creates the configuration from `properties` without dynamic configs.
    ///
    /// Only this initializer looks for misspelt keys. That is slow, and a dynamic config cannot add one.
    package init(properties: Properties) throws(ConfigurationError) {
        try self.init(ConfigLayers(properties: properties))
        try BrokerConfigurationCheck.requireSpelling(properties)
    }

    /// One line for each ignored or questionable config.
    package var warnings: [String] {
        BrokerConfigurationCheck(layers: self.layers, settings: self.settings).warnings()
    }

    /// All directories that this node writes to, including the metadata log directory, without duplicates.
    package var allDirectories: [String] {
        self.log.directories.contains(self.metadataLog.directory)
            ? self.log.directories : [self.metadataLog.directory] + self.log.directories
    }

    /// The text of `name` for `listener`: the config of the listener or, if it is not set, the general one.
    ///
    /// With a `mechanism`, `listener.name.<name>.<mechanism>.<config>` takes precedence, as for `sasl.jaas.config`.
    package func value(_ name: String, listener: ListenerEndpoint, mechanism: String? = nil) -> String? {
        precondition(ConfigTable.broker[name] != nil, "undeclared config \(name)")
        let text =
            mechanism.flatMap { self.mechanismValue(name, listener: listener, mechanism: $0) }
            ?? self.layers.text(listener.configPrefix + name) ?? self.settings[name].text
        return text?.trimmed
    }

    /// `broker.id` is the old name of `node.id` and is used if `node.id` is not set.
    static func withNodeID(_ given: ConfigLayers) -> ConfigLayers {
        var layers = given
        let nodeID = given.properties["node.id"]
        let brokerID = given.properties["broker.id"]
        switch (nodeID, brokerID) {
        case (nil, let old?): layers.properties.set(Property(key: "node.id", value: old.value, origin: old.origin))
        case (let new?, nil): layers.properties.set(Property(key: "broker.id", value: new.value, origin: new.origin))
        case (nil, nil), (_?, _?): break
        }
        return layers
    }
}

/// The roles of a node: `process.roles`.
package struct NodeRoles: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    package static let broker = NodeRoles(rawValue: 1)
    package static let controller = NodeRoles(rawValue: 2)
}
