/// Returns the value of a topic config: that of the topic, that of the first broker synonym that is set, or the
/// default.
struct TopicConfigResolver: Sendable {
    var layers: ConfigLayers

    /// The synonyms and the parsed default of each topic config, which are the same for all topics.
    private static let fallbacks = Dictionary(
        uniqueKeysWithValues: ConfigTable.topic.keys.map {
            ($0.name, (synonyms: ConfigSynonym.forTopicConfig($0.name), value: $0.defaultValue))
        })

    /// The value of `key` for a topic with `overrides`.
    func value(_ key: ConfigKey, overrides: [String: String]) -> ConfigValue {
        if let text = overrides[key.name], let value = Self.parsed(key, text) { return value }
        guard let fallback = Self.fallbacks[key.name] else { preconditionFailure("\(key.name) is not declared") }
        for synonym in fallback.synonyms {
            guard let text = self.layers.text(synonym.name) else { continue }
            guard let broker = ConfigTable.broker[synonym.name] else {
                preconditionFailure("the synonym \(synonym.name) is not declared")
            }
            if let value = Self.parsed(broker, text) { return Self.scaled(value, by: synonym.factor) }
        }
        return fallback.value
    }

    private static func parsed(_ key: ConfigKey, _ text: String) -> ConfigValue? {
        do {
            return try key.parse(text)
        } catch {
            // Ignore a value that only another version accepts, so that the partition can be served.
            return nil
        }
    }

    /// Converts minutes or hours to milliseconds. Negative values mean "no limit" in every unit.
    private static func scaled(_ value: ConfigValue, by factor: Int64) -> ConfigValue {
        guard factor != 1, case .integer(let number) = value else { return value }
        if number < 0 { return .integer(-1) }
        let (product, overflow) = number.multipliedReportingOverflow(by: factor)
        return .integer(overflow ? .max : product)
    }
}
