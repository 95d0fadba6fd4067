/// Validates the configs of a group before they are written to the metadata log.
///
/// The error messages are those of Kafka's `INVALID_CONFIG` responses. Source: Kafka 4.3, `GroupConfig.validate`.
package enum GroupConfigValidator {
    /// Returns an error message if `overrides`, all resulting configs of the group, are invalid, otherwise nil.
    ///
    /// - Parameters:
    ///   - kept: the names of stored configs that the change leaves alone. They may be invalid.
    ///   - layers: the broker configs, which limit the group configs.
    package static func refusal(
        of overrides: [String: String], kept: Set<String> = [], layers: ConfigLayers
    ) -> String? {
        let overrides = overrides.filter { name, text in
            guard kept.contains(name) else { return true }
            guard let key = ConfigTable.group[name] else { return false }
            // Only numbers are compared with other configs.
            return key.type == .int && Int64(text).map { self.limitProblem(name, $0, layers) == nil } == true
        }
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
        for type in ["consumer", "share", "streams"] {
            let (session, heartbeat) = ("\(type).session.timeout.ms", "\(type).heartbeat.interval.ms")
            guard let timeout = values[session], let interval = values[heartbeat], timeout <= interval else { continue }
            return "\(session) must be greater than \(heartbeat)"
        }
        return nil
    }

    /// Returns an error message if dynamic broker configs set a default assignment interval outside its limits.
    package static func refusal(ofBrokerConfigs values: [String: String], layers: ConfigLayers) -> String? {
        for name in ["consumer", "share", "streams"].map({ "\($0).assignment.interval.ms" }) {
            guard let text = values["group.\(name)"], let value = Int64(text.filter { !$0.isWhitespace }) else {
                continue
            }
            if let problem = self.limitProblem(name, value, layers) { return "group.\(problem)" }
        }
        return nil
    }

    private static func limitProblem(_ name: String, _ value: Int64, _ layers: ConfigLayers) -> String? {
        let kind = name.prefix { $0 != "." }
        // The limit of `streams.num.standby.replicas` is `group.streams.max.standby.replicas`.
        let suffix = name.dropFirst(kind.count + 1).trimmingPrefix("num.")
        let (least, most) = ("group.\(kind).min.\(suffix)", "group.\(kind).max.\(suffix)")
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
