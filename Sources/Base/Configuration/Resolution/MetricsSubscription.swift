import Core

/// Which clients push which of their metrics, and how often (KIP-714).
package struct MetricsSubscription: Sendable {
    /// Prefixes of metric names, or `*`.
    package let metrics: [String]
    /// From 100 to 3,600,000.
    package let intervalMilliseconds: Int32
    private let patterns: [(selector: Selector, pattern: JavaPattern)]

    /// A property of a client that `match` can test.
    package enum Selector: String, CaseIterable, Sendable {
        case instanceID = "client_instance_id"
        case clientID = "client_id"
        case softwareName = "client_software_name"
        case softwareVersion = "client_software_version"
        case sourceAddress = "client_source_address"
        case sourcePort = "client_source_port"
    }

    /// Why configs are not a subscription.
    package struct Refusal: Error, Equatable, Sendable {
        /// Whether Kafka returns INVALID_CONFIG for it, and not INVALID_REQUEST.
        package let isMalformedValue: Bool
        package let message: String
    }

    /// The interval of a client that matches no subscription.
    package static let defaultIntervalMilliseconds: Int32 = 300_000
    private static let intervals: ClosedRange<Int64> = 100...3_600_000
    /// A message repeats values of the request, and must fit into a string of the protocol.
    private static let quotedBytesMax = 200

    /// - Parameter configs: all configs of the subscription.
    package init(_ configs: [String: String]) throws(Refusal) {
        if let name = configs.keys.sorted().first(where: { ConfigTable.subscription[$0] == nil }) {
            throw Refusal(
                isMalformedValue: false,
                message: "\(Self.quoted(name)) is not a config of client metrics. Use metrics, interval.ms or match.")
        }
        self.metrics = try Self.list("metrics", configs)
        let entries = try Self.list("match", configs)
        guard case .integer(let interval) = try Self.value("interval.ms", configs), Self.intervals.contains(interval)
        else {
            throw Refusal(
                isMalformedValue: false, message: "interval.ms must be from 100 to 3600000, which is an hour.")
        }
        self.intervalMilliseconds = Int32(interval)
        // As in Kafka, the last entry of a selector replaces earlier ones.
        var patterns: [Selector: JavaPattern] = [:]
        for entry in entries {
            let (selector, pattern) = try Self.pattern(entry)
            patterns[selector] = pattern
        }
        self.patterns = Selector.allCases.compactMap { selector in patterns[selector].map { (selector, $0) } }
    }

    /// Whether each pattern matches the whole of its property. A missing property does not match.
    package func matches(_ property: (Selector) -> String?) -> Bool {
        self.patterns.allSatisfy { selector, pattern in
            guard let text = property(selector) else { return false }
            do throws(PatternError) {
                return try pattern.matches(text)
            } catch {
                // The search has reached its limit of steps.
                return false
            }
        }
    }

    private static func value(_ name: String, _ configs: [String: String]) throws(Refusal) -> ConfigValue {
        guard let key = ConfigTable.subscription[name] else { preconditionFailure("undeclared config \(name)") }
        guard let text = configs[name] else { return key.defaultValue }
        do throws(ConfigValueError) {
            return try key.parse(key.type == .list ? SubscriptionConfigs.withoutRepetitions(text) : text)
        } catch {
            throw Refusal(isMalformedValue: true, message: "\(name) is \(Self.quoted(text)); use \(key.expectation).")
        }
    }

    private static func list(_ name: String, _ configs: [String: String]) throws(Refusal) -> [String] {
        guard case .list(let values) = try Self.value(name, configs) else { preconditionFailure("\(name) is a list") }
        return values
    }

    private static func pattern(_ entry: String) throws(Refusal) -> (Selector, JavaPattern) {
        func refusal(_ reason: String) -> Refusal {
            Refusal(isMalformedValue: true, message: "The entry \(Self.quoted(entry)) of match \(reason).")
        }
        let parts = entry.utf8.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        guard parts.count == 2 else { throw refusal("must be SELECTOR=PATTERN") }
        guard let selector = Selector(rawValue: parts[0].trimmed) else {
            throw refusal("must begin with one of \(Selector.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        do throws(PatternError) {
            return (selector, try JavaPattern(parts[1].trimmed))
        } catch {
            throw refusal("has an invalid regular expression: \(error.description.prefix(Self.quotedBytesMax))")
        }
    }

    private static func quoted(_ text: String) -> String {
        "'\(String(decoding: text.utf8.prefix(Self.quotedBytesMax), as: UTF8.self))'"
    }
}
