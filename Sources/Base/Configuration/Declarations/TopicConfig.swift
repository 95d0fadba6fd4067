/// The declaration of a topic config: its key, its defaults among the broker configs, and the property that gets its value.
struct TopicConfig: Sendable {
    let key: ConfigKey
    /// The broker configs that are the default. The first one that is set applies.
    let synonyms: [ConfigSynonym]
    private let broker: BrokerDefault
    let defaultValue: ConfigValue
    /// Writes a value to its property; nil if `TopicConfiguration` has none.
    private(set) var store: (@Sendable (ConfigValue, inout TopicConfiguration) -> Void)?

    /// Source: Kafka 4.3, `ServerTopicConfigSynonyms`.
    enum BrokerDefault: Sendable {
        case absent
        /// Declares a broker config with the type, default and validator of the topic config. It can be changed at runtime.
        case key(String, importance: ConfigImportance = .medium, in: Section = .log, documentation: String? = nil)
        /// Broker configs that have declarations of their own, because their units or defaults differ.
        case chain([ConfigSynonym])
    }

    /// The sections of `BrokerConfigs` that have defaults of topic configs.
    enum Section: Sendable {
        case log, logCleaner, topics
    }

    /// Declares a config with the type and the initial value of `property`.
    init<Value: TopicConfigValue>(
        _ name: String, _ property: any WritableKeyPath<TopicConfiguration, Value> & Sendable,
        valid validator: ConfigValidator? = nil, importance: ConfigImportance = .medium,
        broker: BrokerDefault = .absent, _ documentation: String
    ) {
        self.init(
            name, Value.configType, TopicConfiguration()[keyPath: property].configText,
            valid: validator ?? Value.validator, importance: importance, broker: broker, documentation)
        self.store = { value, configuration in
            guard let typed = Value(parsed: value) else { preconditionFailure("\(name) cannot hold \(value)") }
            configuration[keyPath: property] = typed
        }
    }

    /// Declares a config without a property. Code that needs it reads the topic's own configs.
    init(
        _ name: String, _ type: ConfigType, _ defaultText: String?, valid validator: ConfigValidator = .any,
        importance: ConfigImportance = .medium, broker: BrokerDefault = .absent, isInternal: Bool = false,
        _ documentation: String
    ) {
        self.key = ConfigKey(
            name, type, defaultText, valid: validator, importance, isInternal: isInternal, documentation)
        self.broker = broker
        self.defaultValue = self.key.defaultValue
        switch broker {
        case .absent: self.synonyms = []
        case .key(let name, _, _, _): self.synonyms = [ConfigSynonym(name)]
        case .chain(let synonyms): self.synonyms = synonyms
        }
    }

    /// The broker config that this declaration adds to `section`.
    func brokerKey(in section: Section) -> ConfigKey? {
        guard case .key(let name, let importance, section, let documentation) = self.broker else { return nil }
        return ConfigKey(
            name, self.key.type, self.key.defaultText, valid: self.key.validator, importance, update: .clusterWide,
            documentation ?? self.key.documentation)
    }
}
