/// Returns the values of all configs with their sources.
///
/// Source: Kafka 4.3, `ConfigHelper`.
package struct ConfigResolver: Sendable {
    package let layers: ConfigLayers

    package init(layers: ConfigLayers) {
        self.layers = layers
    }

    /// The configs of a topic with `overrides`, sorted by name.
    ///
    /// - Parameter names: the requested configs, or nil for all except internal ones.
    package func topic(overrides: [String: String], names: Set<String>? = nil) -> [DescribedConfig] {
        TopicConfigs.all.filter { Self.isWanted($0.key, names) }.map { config in
            let key = config.key
            var synonyms: [DescribedConfig.Synonym] = []
            let chain = config.synonyms.map(\.name)
            if let first = chain.first {
                synonyms = self.synonyms(of: first, names: chain, isSensitive: key.isSensitive).filter(self.isUsable)
            }
            let value = config.value(overrides: [:], layers: self.layers).text
            return DescribedConfig(
                name: key.name, value: key.isSensitive ? nil : value, source: synonyms.first?.source ?? .defaultValue,
                type: key.type, isReadOnly: false, isSensitive: key.isSensitive, synonyms: synonyms,
                documentation: key.documentation
            ).overridden(by: overrides[key.name], from: .dynamicTopic, key: key)
        }
    }

    /// The configs of a group with `overrides`, sorted by name.
    ///
    /// - Parameter names: the requested configs, or nil for all.
    package func group(overrides: [String: String], names: Set<String>? = nil) -> [DescribedConfig] {
        ConfigTable.group.keys.filter { Self.isWanted($0, names) }.map { key in
            let brokerName = "group.\(key.name)"
            var synonyms = self.synonyms(of: brokerName, names: [brokerName], isSensitive: false)
            if ConfigTable.broker[brokerName] == nil {
                synonyms = [.init(name: key.name, value: key.defaultText, source: .defaultValue)]
            }
            return DescribedConfig(
                name: key.name, value: synonyms.first?.value ?? key.defaultText,
                source: synonyms.first?.source ?? .defaultValue, type: key.type, isReadOnly: false, isSensitive: false,
                synonyms: synonyms, documentation: key.documentation
            ).overridden(by: overrides[key.name], from: .dynamicGroup, key: key)
        }
    }

    /// The configs of a subscription to client metrics with `overrides`, sorted by name.
    ///
    /// - Parameter names: the requested configs, or nil for all.
    package static func subscription(overrides: [String: String], names: Set<String>? = nil) -> [DescribedConfig] {
        ConfigTable.subscription.keys.filter { Self.isWanted($0, names) }.map { key in
            let stored = overrides[key.name].map(SubscriptionConfigs.withoutRepetitions)
            let value = ConfigTable.subscription.value(of: key.name) { _ in stored }.text
            let isSet = stored != nil
            return DescribedConfig(
                name: key.name, value: value, source: isSet ? .dynamicClientMetrics : .defaultValue, type: key.type,
                isReadOnly: false, isSensitive: false,
                synonyms: isSet ? [.init(name: key.name, value: value, source: .dynamicClientMetrics)] : [],
                documentation: key.documentation)
        }
    }

    /// The configs of this broker, sorted by name: all declared configs and undeclared properties.
    ///
    /// - Parameter names: the requested configs, or nil for all except internal ones.
    package func broker(names: Set<String>? = nil) -> [DescribedConfig] {
        let declared = ConfigTable.broker.keys.filter { Self.isWanted($0, names) }.map { key in
            self.described(key.name, key: key, value: self.value(of: key), perBroker: true)
        }
        let given = Set(self.layers.properties.values.keys)
            .union(self.layers.dynamicBroker.keys).union(self.layers.dynamicDefault.keys)
        let others = given.filter { ConfigTable.broker[$0] == nil && names?.contains($0) ?? true }.map { name in
            let key = ListenerConfig.suffix(of: name).flatMap { ConfigTable.broker[$0] } ?? Self.shownKey(name)
            return self.described(name, key: key, value: self.layers.storedText(name), perBroker: true)
        }
        return (declared + others).sorted { $0.name < $1.name }
    }

    /// The dynamic defaults of all brokers, sorted by name.
    ///
    /// - Parameter names: the requested configs, or nil for all.
    package func brokerDefaults(names: Set<String>? = nil) -> [DescribedConfig] {
        self.layers.dynamicDefault.keys.sorted().filter { names?.contains($0) ?? true }.map { name in
            self.described(
                name, key: Self.shownKey(name), value: self.layers.dynamicDefault[name], perBroker: false)
        }
    }

    private func isUsable(_ synonym: DescribedConfig.Synonym) -> Bool {
        guard synonym.source == .dynamicBroker || synonym.source == .dynamicDefaultBroker else { return true }
        return self.layers.usableText(synonym.name, perBroker: synonym.source == .dynamicBroker) != nil
    }

    /// The declaration of a broker config, also of one that can only be set dynamically.
    private static func shownKey(_ name: String) -> ConfigKey? {
        ConfigTable.broker[name] ?? ConfigTable.dynamicBroker[name]
    }

    private static func isWanted(_ key: ConfigKey, _ names: Set<String>?) -> Bool {
        guard let names else { return !key.isInternal }
        return names.contains(key.name)
    }

    private func value(of key: ConfigKey) -> String? {
        guard let text = self.layers.storedText(key.name), !self.isReplaced(key) else { return key.defaultValue.text }
        do {
            return try key.parse(text).text
        } catch {
            // Static values were validated at startup. Invalid dynamic values are shown as they are stored.
            return text
        }
    }

    /// Whether a dynamic synonym replaces a static value, as Kafka shows it.
    private func isReplaced(_ key: ConfigKey) -> Bool {
        let isDynamic = { (name: String) in
            self.layers.dynamicBroker[name] != nil || self.layers.dynamicDefault[name] != nil
        }
        let synonyms = ConfigSynonym.forBrokerConfig(key.name)
        return synonyms.count > 1 && !isDynamic(key.name) && synonyms.contains(where: isDynamic)
    }

    private func described(_ name: String, key: ConfigKey?, value: String?, perBroker: Bool) -> DescribedConfig {
        // An undeclared config may contain a secret.
        let isSensitive = key?.isSensitive ?? true
        var synonyms = self.synonyms(
            of: name, names: ConfigSynonym.forBrokerConfig(name), isSensitive: isSensitive)
        if !perBroker { synonyms = synonyms.filter { $0.source == .dynamicDefaultBroker } }
        return DescribedConfig(
            name: name, value: isSensitive ? nil : value, source: synonyms.first?.source ?? .defaultValue,
            type: key?.type ?? .unknown, isReadOnly: key.map { $0.updateMode == .readOnly } ?? true,
            isSensitive: isSensitive, synonyms: synonyms, documentation: key?.documentation)
    }

    /// The values of `names` with their sources, in order of precedence, beginning with the first source of `name`.
    private func synonyms(of name: String, names: [String], isSensitive: Bool) -> [DescribedConfig.Synonym] {
        var synonyms: [DescribedConfig.Synonym] = []
        func add(_ source: ConfigSource, _ text: (String) -> String?) {
            for candidate in names {
                guard let value = text(candidate) else { continue }
                synonyms.append(.init(name: candidate, value: isSensitive ? nil : value, source: source))
            }
        }
        add(.dynamicBroker) { self.layers.dynamicBroker[$0] }
        add(.dynamicDefaultBroker) { self.layers.dynamicDefault[$0] }
        add(.staticBroker) { self.layers.properties[$0]?.value }
        add(.defaultValue) { ConfigTable.broker[$0]?.defaultValue.text }
        return Array(synonyms.drop { $0.name != name })
    }
}
