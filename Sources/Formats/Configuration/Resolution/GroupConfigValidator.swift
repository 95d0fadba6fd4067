/// Validates the configs of a group before they are written to the metadata log.
///
/// The error messages are those of Kafka's `INVALID_CONFIG` responses. Source: Kafka 4.3, `GroupConfig.validate`.
package enum GroupConfigValidator {
    /// Returns an error message if `overrides`, all resulting configs of the group, are invalid, otherwise nil.
    ///
    /// - Parameter layers: the broker configs, which limit the group configs.
    package static func refusal(of overrides: [String: String], layers: ConfigLayers) -> String? {
        var values: [String: Int64] = [:]
        for name in ConfigTable.group.keys.map(\.name) {
            values[name] = self.brokerValue("group.\(name)", layers)
        }
        for name in overrides.keys.sorted() {
            guard let key = ConfigTable.group[name] else { return "Unknown group config name: \(name)" }
            guard let text = overrides[name] else { continue }
            do {
                guard case .integer(let value) = try key.parse(text) else { continue }
                if let problem = self.limitProblem(name, value, layers) { return problem }
                values[name] = value
            } catch {
                return error.message
            }
        }
        let (session, heartbeat) = ("consumer.session.timeout.ms", "consumer.heartbeat.interval.ms")
        guard let timeout = values[session], let interval = values[heartbeat], timeout <= interval else { return nil }
        return "\(session) must be greater than \(heartbeat)"
    }

    /// Returns an error message if dynamic broker configs set the default assignment interval outside its limits.
    package static func refusal(ofBrokerConfigs values: [String: String], layers: ConfigLayers) -> String? {
        let name = "consumer.assignment.interval.ms"
        guard let text = values["group.\(name)"], let value = Int64(text.filter { !$0.isWhitespace }) else {
            return nil
        }
        return self.limitProblem(name, value, layers).map { "group.\($0)" }
    }

    private static func limitProblem(_ name: String, _ value: Int64, _ layers: ConfigLayers) -> String? {
        let suffix = name.dropFirst("consumer.".count)
        let (least, most) = ("group.consumer.min.\(suffix)", "group.consumer.max.\(suffix)")
        if let limit = self.brokerValue(least, layers), value < limit {
            return "\(name) must be greater than or equal to \(least)"
        }
        if let limit = self.brokerValue(most, layers), value > limit {
            return "\(name) must be less than or equal to \(most)"
        }
        return nil
    }

    private static func brokerValue(_ name: String, _ layers: ConfigLayers) -> Int64? {
        guard let key = ConfigTable.broker[name] else { return nil }
        if let text = layers.text(name), let value = Int64(text) { return value }
        guard case .integer(let value) = key.defaultValue else { return nil }
        return value
    }
}
