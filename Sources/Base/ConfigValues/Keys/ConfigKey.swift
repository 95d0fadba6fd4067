import Core

/// A declared config with its name, type, default and validator.
package struct ConfigKey: Hashable, Sendable {
    package var name: String
    package var type: ConfigType
    /// The default as text; nil if there is none.
    package var defaultText: String?
    package var validator: ConfigValidator
    package var importance: ConfigImportance
    package var updateMode: ConfigUpdateMode
    /// Whether Kafka's tools hide the config.
    package var isInternal: Bool
    package var documentation: String

    /// Whether the value is secret.
    package var isSensitive: Bool { self.type == .password }

    /// The parsed default.
    package var defaultValue: ConfigValue {
        guard let defaultText else { return .null }
        do {
            return try self.parse(defaultText)
        } catch {
            preconditionFailure("the default of \(self.name) is invalid: \(error)")
        }
    }

    /// Parses `text`.
    ///
    /// - Throws: `ConfigValueError` with Kafka's message if the value is invalid.
    package func parse(_ text: String) throws(ConfigValueError) -> ConfigValue {
        var value = try self.convert(text)
        // Kafka accepts and stores a repeated choice, as in `compact,compact`.
        if case .list(let allowed, _) = self.validator, case .list(let values) = value,
            values.allSatisfy(allowed.contains)
        {
            var seen: Set<String> = []
            value = .list(values.filter { seen.insert($0).inserted })
        }
        try self.validator.check(value, name: self.name)
        return value
    }

    /// Leading zeros could make a number very long, and a default is repeated for each resource that is described.
    private static let numberBytesMax = 64

    private func convert(_ text: String) throws(ConfigValueError) -> ConfigValue {
        let trimmed = text.trimmed
        if [.int, .short, .long, .double].contains(self.type), trimmed.utf8.count > Self.numberBytesMax {
            let reason = "Not a number of type \(self.type.name), which may have \(Self.numberBytesMax) bytes at most"
            throw .invalid(text, for: self.name, reason)
        }
        switch self.type {
        case .boolean:
            switch trimmed.lowercased() {
            case "true": return .boolean(true)
            case "false": return .boolean(false)
            default: throw .invalid(text, for: self.name, "Expected value to be either true or false")
            }
        case .int: return try self.integer(trimmed, written: text, in: Int64(Int32.min)...Int64(Int32.max))
        case .short: return try self.integer(trimmed, written: text, in: Int64(Int16.min)...Int64(Int16.max))
        case .long: return try self.integer(trimmed, written: text, in: Int64.min...Int64.max)
        case .double:
            guard let number = JavaDouble.parse(trimmed) else {
                throw .invalid(text, for: self.name, "Not a number of type DOUBLE")
            }
            return .double(number)
        case .string, .javaClass: return .string(trimmed)
        case .password: return .string(text)
        case .unknown: preconditionFailure("\(self.name) is declared without a type")
        case .list:
            if trimmed.isEmpty { return .list([]) }
            let parts = trimmed.split(separator: ",", omittingEmptySubsequences: false)
            return .list(parts.map(\.trimmed))
        }
    }

    private func integer(
        _ trimmed: String, written: String, in range: ClosedRange<Int64>
    ) throws(ConfigValueError) -> ConfigValue {
        guard let number = Int64(trimmed), range.contains(number) else {
            throw .invalid(written, for: self.name, "Not a number of type \(self.type.name)")
        }
        return .integer(number)
    }
}

extension ConfigKey {
    /// Describes valid values for the end of an error message: `an integer of at least 1`.
    package var expectation: String {
        switch self.validator {
        case .any: self.typeExpectation
        case .atLeast(let low): "\(self.typeExpectation) of at least \(low)"
        case .between(let low, let high): "\(self.typeExpectation) from \(low) to \(high)"
        case .zeroOrBetween(let low, let high): "\(self.typeExpectation) from \(low) to \(high), or 0"
        case .fraction(let low, let high): "a number from \(low) to \(high)"
        case .gzipLevel: "an integer from 1 to 9, or -1"
        case .oneOf(let allowed), .oneOfIgnoringCase(let allowed): "one of \(allowed.joined(separator: ", "))"
        case .nonEmptyString: "a non-empty string"
        case .list(let allowed, let emptyAllowed):
            (allowed.isEmpty ? "distinct values" : "distinct values of \(allowed.joined(separator: ", "))")
                + " separated by commas" + (emptyAllowed ? "" : ", at least one")
        case .voters: "id@host:port entries separated by commas"
        case .endpoints: "host:port entries separated by commas"
        case .throttledReplicas: "* or partition:broker entries separated by commas"
        case .brokerIDs: "distinct broker ids separated by commas"
        case .throughputSchedules: "schedules such as name=night on=daily at=02:30 minutes=60 produce=1000000"
        case .shareOffsetReset: "earliest, latest, or a duration as in by_duration:PT1H"
        case .principalMapping: "DEFAULT and RULE:pattern/replacement/[LU] entries separated by commas"
        }
    }

    private var typeExpectation: String {
        switch self.type {
        case .boolean: "true or false"
        case .int: "a 32-bit integer"
        case .short: "a 16-bit integer"
        case .long: "an integer"
        case .double: "a number"
        case .string, .password, .unknown: "a string"
        case .javaClass: "a class name"
        case .list: "values separated by commas"
        }
    }
}

/// The type of a config. The raw value is the same as in `DescribeConfigs`.
///
/// Source: `ConfigType` of the DescribeConfigs response, version 3 (KIP-569).
package enum ConfigType: Int8, Hashable, Sendable, CaseIterable {
    /// The config is not declared.
    case unknown = 0
    case boolean = 1
    case string = 2
    case int = 3
    case short = 4
    case long = 5
    case double = 6
    /// Values separated by commas.
    case list = 7
    /// The name of a Java class. It cannot be loaded.
    case javaClass = 8
    /// A secret, which is never shown or logged.
    case password = 9

    /// Kafka's name of the type.
    package var name: String {
        switch self {
        case .unknown: "UNKNOWN"
        case .boolean: "BOOLEAN"
        case .string: "STRING"
        case .int: "INT"
        case .short: "SHORT"
        case .long: "LONG"
        case .double: "DOUBLE"
        case .list: "LIST"
        case .javaClass: "CLASS"
        case .password: "PASSWORD"
        }
    }
}

/// The importance of a config, as in Kafka's documentation.
package enum ConfigImportance: Hashable, Sendable {
    case high
    case medium
    case low
}

/// How a broker config can be changed (KIP-226).
package enum ConfigUpdateMode: String, Hashable, Sendable {
    /// Only with a restart.
    case readOnly = "read-only"
    /// At runtime for single brokers.
    case perBroker = "per-broker"
    /// At runtime for single brokers and as the default of all brokers.
    case clusterWide = "cluster-wide"
}

extension ConfigKey {
    /// Declares a config.
    package init(
        _ name: String, _ type: ConfigType, _ defaultText: String?, valid validator: ConfigValidator = .any,
        _ importance: ConfigImportance, update updateMode: ConfigUpdateMode = .readOnly, isInternal: Bool = false,
        _ documentation: String
    ) {
        self.init(
            name: name, type: type, defaultText: defaultText, validator: validator, importance: importance,
            updateMode: updateMode, isInternal: isInternal, documentation: documentation)
    }
}
