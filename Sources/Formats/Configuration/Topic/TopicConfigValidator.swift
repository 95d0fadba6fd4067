/// Validates the configs of a topic before they are written to the metadata log.
///
/// The error messages are those of Kafka's `INVALID_CONFIG` responses. Source: Kafka 4.3, `LogConfig.validate` and
/// `ControllerConfigurationValidator`.
package enum TopicConfigValidator {
    /// Returns an error message if `overrides`, all resulting configs of the topic, are invalid, otherwise nil.
    ///
    /// A nil value is a null in the request.
    ///
    /// - Parameters:
    ///   - previous: the configs of the topic before the change.
    ///   - layers: the configs of the controller.
    package static func refusal(
        of overrides: [String: String?], previous: [String: String] = [:],
        layers: ConfigLayers = ConfigLayers(properties: Properties())
    ) -> String? {
        let names = overrides.keys.sorted()
        let nulls = names.filter { overrides[$0] == .some(nil) }
        if !nulls.isEmpty { return "Null value not supported for topic configs: \(nulls.joined(separator: ","))" }
        if let unknown = names.first(where: { ConfigTable.topic[$0] == nil }) {
            return "Unknown topic config name: \(unknown)"
        }
        var values: [String: ConfigValue] = [:]
        for name in names {
            guard let key = ConfigTable.topic[name], let text = overrides[name].flatMap({ $0 }) else { continue }
            do {
                values[name] = try key.parse(text)
            } catch {
                return error.message
            }
        }
        return self.conflict(values)
            ?? TopicStorageCheck(overrides: overrides.compactMapValues(\.self), previous: previous, layers: layers)
            .refusal
    }

    private static func conflict(_ values: [String: ConfigValue]) -> String? {
        let least = self.integer("min.compaction.lag.ms", values)
        let most = self.integer("max.compaction.lag.ms", values)
        if least > most {
            return "conflict topic config setting min.compaction.lag.ms (\(least)) > max.compaction.lag.ms (\(most))"
        }
        return nil
    }

    private static func integer(_ name: String, _ values: [String: ConfigValue]) -> Int64 {
        guard case .integer(let value) = values[name] ?? ConfigTable.topic[name]?.defaultValue else {
            preconditionFailure("\(name) is not an integer")
        }
        return value
    }
}
