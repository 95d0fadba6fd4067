/// A broker config that is used if another one is not set, with the factor between their units.
package struct ConfigSynonym: Hashable, Sendable {
    package var name: String
    /// The factor for the synonym's value: 1, 60,000 for minutes or 3,600,000 for hours.
    package var factor: Int64

    static let retention = Self.chain("log.retention", minutes: true)
    static let roll = Self.chain("log.roll")
    static let rollJitter = Self.chain("log.roll.jitter")
    static let flush = [ConfigSynonym("log.flush.interval.ms"), ConfigSynonym("log.flush.scheduler.interval.ms")]

    init(_ name: String, factor: Int64 = 1) {
        self.name = name
        self.factor = factor
    }

    /// The broker configs that are the default of a topic config. The first one that is set applies.
    package static func forTopicConfig(_ name: String) -> [ConfigSynonym] { TopicConfigs.byName[name]?.synonyms ?? [] }

    /// The synonyms of a broker config in `DescribeConfigs`, including itself.
    ///
    /// Source: Kafka 4.3, `DynamicBrokerConfig.brokerConfigSynonyms`.
    static func forBrokerConfig(_ name: String) -> [String] {
        switch name {
        case "log.retention.ms", "log.retention.minutes", "log.retention.hours": return self.retention.map(\.name)
        case "log.roll.ms", "log.roll.hours": return self.roll.map(\.name)
        case "log.roll.jitter.ms", "log.roll.jitter.hours": return self.rollJitter.map(\.name)
        case "log.flush.interval.ms": return self.flush.map(\.name)
        default:
            guard let plain = ListenerConfig.suffix(of: name) else { return [name] }
            return [name, plain]
        }
    }

    /// Converts minutes or hours to milliseconds. Negative values mean "no limit" in every unit.
    func scaled(_ value: ConfigValue) -> ConfigValue {
        guard self.factor != 1, case .integer(let number) = value else { return value }
        if number < 0 { return .integer(-1) }
        let (product, overflow) = number.multipliedReportingOverflow(by: self.factor)
        return .integer(overflow ? .max : product)
    }

    private static func chain(_ prefix: String, minutes: Bool = false) -> [ConfigSynonym] {
        var chain = [ConfigSynonym("\(prefix).ms")]
        if minutes { chain.append(ConfigSynonym("\(prefix).minutes", factor: 60_000)) }
        chain.append(ConfigSynonym("\(prefix).hours", factor: 3_600_000))
        return chain
    }
}
