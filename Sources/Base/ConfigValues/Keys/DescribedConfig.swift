/// A config in a `DescribeConfigs` response.
package struct DescribedConfig: Hashable, Sendable {
    package var name: String
    /// Nil if the config is not set or is secret.
    package var value: String?
    package var source: ConfigSource
    package var type: ConfigType
    package var isReadOnly: Bool
    package var isSensitive: Bool
    /// All sources of the value in order of precedence.
    package var synonyms: [Synonym]
    /// Nil for an undeclared config.
    package var documentation: String?

    package init(
        name: String, value: String?, source: ConfigSource, type: ConfigType, isReadOnly: Bool, isSensitive: Bool,
        synonyms: [Synonym], documentation: String?
    ) {
        self.name = name
        self.value = value
        self.source = source
        self.type = type
        self.isReadOnly = isReadOnly
        self.isSensitive = isSensitive
        self.synonyms = synonyms
        self.documentation = documentation
    }

    /// This inherited config for a topic or a group whose own value is `text`. Nil changes nothing.
    package func overridden(by text: String?, from source: ConfigSource, key: ConfigKey) -> DescribedConfig {
        guard let text else { return self }
        var config = self
        do {
            config.value = self.isSensitive ? nil : try key.parse(text).text
        } catch {
            // Another version has accepted it. A topic then uses what it inherits.
            if source != .dynamicTopic { config.value = text }
        }
        config.source = source
        config.synonyms.insert(Synonym(name: self.name, value: config.value, source: source), at: 0)
        return config
    }

    package struct Synonym: Hashable, Sendable {
        package var name: String
        /// Nil for secrets.
        package var value: String?
        package var source: ConfigSource

        package init(name: String, value: String?, source: ConfigSource) {
            self.name = name
            self.value = value
            self.source = source
        }
    }
}

/// The source of a config value. The raw value is the same as in `DescribeConfigs`.
package enum ConfigSource: Int8, Hashable, Sendable {
    /// Set for the topic.
    case dynamicTopic = 1
    /// Set for this broker.
    case dynamicBroker = 2
    /// Set for all brokers.
    case dynamicDefaultBroker = 3
    /// `server.properties`.
    case staticBroker = 4
    case defaultValue = 5
    /// The level of a logger.
    case dynamicBrokerLogger = 6
    /// Set for the subscription to client metrics.
    case dynamicClientMetrics = 7
    /// Set for the group.
    case dynamicGroup = 8

    /// Kafka's name of the source.
    package var name: String {
        switch self {
        case .dynamicTopic: "DYNAMIC_TOPIC_CONFIG"
        case .dynamicBroker: "DYNAMIC_BROKER_CONFIG"
        case .dynamicDefaultBroker: "DYNAMIC_DEFAULT_BROKER_CONFIG"
        case .staticBroker: "STATIC_BROKER_CONFIG"
        case .defaultValue: "DEFAULT_CONFIG"
        case .dynamicBrokerLogger: "DYNAMIC_BROKER_LOGGER_CONFIG"
        case .dynamicClientMetrics: "DYNAMIC_CLIENT_METRICS_CONFIG"
        case .dynamicGroup: "DYNAMIC_GROUP_CONFIG"
        }
    }
}

extension DescribedConfig {
    /// The level of a logger.
    package init(logger: String, level: String) {
        self.init(
            name: logger, value: level, source: .dynamicBrokerLogger, type: .unknown, isReadOnly: false,
            isSensitive: false,
            synonyms: [], documentation: nil)
    }
}
