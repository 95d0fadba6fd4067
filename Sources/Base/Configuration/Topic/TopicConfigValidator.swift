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
    ///   - kept: the names of stored configs that the change leaves alone. They may be invalid.
    ///   - layers: the configs of the controller.
    package static func refusal(
        of overrides: [String: String?], previous: [String: String] = [:], kept: Set<String> = [],
        layers: ConfigLayers = ConfigLayers(properties: Properties())
    ) -> String? {
        let names = overrides.keys.filter { !kept.contains($0) }.sorted()
        let nulls = names.filter { overrides[$0] == .some(nil) }
        if !nulls.isEmpty { return "Null value not supported for topic configs: \(nulls.joined(separator: ","))" }
        if let unknown = names.first(where: { ConfigTable.topic[$0] == nil }) {
            // These promise other columns than our tables have, so they are no aliases.
            let isTable = unknown.hasPrefix("redpanda.iceberg.") || unknown.hasPrefix("automq.table.topic.")
            let remedy = isTable ? ". For an Iceberg table, set apus.table=append." : ""
            return "Unknown topic config name: \(unknown)\(remedy)"
        }
        let values = overrides.compactMapValues(\.self)
        for name in names {
            if let text = values[name], let problem = ConfigTable.topic.problem(of: name, text) { return problem }
        }
        // A stored config can come into conflict with a default of the brokers. That must not prevent other changes.
        let changed = Set(overrides.keys).union(previous.keys).subtracting(kept)
        if changed.contains(where: { $0.hasSuffix(".compaction.lag.ms") }),
            let conflict = self.lagConflict(TopicConfiguration(layers: layers, overrides: values))
        {
            return conflict
        }
        let refusal = TopicStorageCheck(overrides: values, previous: previous, layers: layers).refusal
        guard !changed.contains(where: { $0.split(separator: ".").contains { $0 == "retention" || $0 == "remote" } })
        else { return refusal }
        let known = TopicStorageCheck(overrides: previous, previous: previous, layers: layers).refusal
        return refusal == known ? nil : refusal
    }

    private static func lagConflict(_ values: TopicConfiguration) -> String? {
        let (least, most) = (values.log.compactionLagMinMilliseconds, values.log.compactionLagMaxMilliseconds)
        guard least > most else { return nil }
        return "conflict topic config setting min.compaction.lag.ms (\(least)) > max.compaction.lag.ms (\(most))"
    }
}
