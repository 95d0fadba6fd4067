import Core

/// The type of a property that holds a topic config.
protocol TopicConfigValue: Sendable {
    static var configType: ConfigType { get }
    /// The validator of declarations that name none.
    static var validator: ConfigValidator { get }

    /// Returns nil for a value of another type.
    init?(parsed: ConfigValue)

    /// The value as one writes it in a config.
    var configText: String { get }
}

extension TopicConfigValue {
    static var validator: ConfigValidator { .any }
    var configText: String { "\(self)" }
}

extension Bool: TopicConfigValue {
    static var configType: ConfigType { .boolean }

    init?(parsed: ConfigValue) {
        guard case .boolean(let value) = parsed else { return nil }
        self = value
    }
}

extension Int: TopicConfigValue {
    static var configType: ConfigType { .int }

    init?(parsed: ConfigValue) {
        guard case .integer(let value) = parsed else { return nil }
        self = Int(value)
    }
}

extension Int64: TopicConfigValue {
    static var configType: ConfigType { .long }

    init?(parsed: ConfigValue) {
        guard case .integer(let value) = parsed else { return nil }
        self = value
    }
}

extension Double: TopicConfigValue {
    static var configType: ConfigType { .double }

    init?(parsed: ConfigValue) {
        guard case .double(let value) = parsed else { return nil }
        self = value
    }
}

extension Interval: TopicConfigValue {
    static var configType: ConfigType { .long }
    var configText: String { String(self.milliseconds) }

    init?(parsed: ConfigValue) {
        guard case .integer(let value) = parsed else { return nil }
        self = .milliseconds(value)
    }
}

extension [String]: TopicConfigValue {
    static var configType: ConfigType { .list }
    var configText: String { self.joined(separator: ",") }

    init?(parsed: ConfigValue) {
        guard case .list(let value) = parsed else { return nil }
        self = value
    }
}

extension LogConfiguration.CleanupPolicy: TopicConfigValue {
    private static let named: [(name: String, policy: Self)] = [("compact", .compact), ("delete", .delete)]

    static var configType: ConfigType { .list }
    static var validator: ConfigValidator { .list(allowed: Self.named.map(\.name)) }
    var configText: String { Self.named.filter { self.contains($0.policy) }.map(\.name).configText }

    init?(parsed: ConfigValue) {
        guard case .list(let names) = parsed else { return nil }
        self = []
        for (name, policy) in Self.named where names.contains(name) { self.insert(policy) }
    }
}

/// A config that names a case of an enum. Error messages list the cases in the order of their declaration.
protocol TopicConfigChoice: TopicConfigValue, CaseIterable, RawRepresentable<String> {}

extension TopicConfigChoice {
    static var configType: ConfigType { .string }
    static var validator: ConfigValidator { .oneOf(Self.allCases.map(\.rawValue)) }
    var configText: String { self.rawValue }

    init?(parsed: ConfigValue) {
        guard case .string(let value) = parsed else { return nil }
        self.init(rawValue: value)
    }
}
