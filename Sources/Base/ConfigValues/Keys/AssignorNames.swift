import Core

/// The entries of the configs that list the assignors of groups.
package enum AssignorNames {
    private static let builtIn: [String: [String]] = [
        "group.consumer.assignors": ["uniform", "range"], "group.share.assignors": ["simple"],
    ]

    private static let byClass: [String: String] = [
        "org.apache.kafka.coordinator.group.assignor.UniformAssignor": "uniform",
        "org.apache.kafka.coordinator.group.assignor.RangeAssignor": "range",
        "org.apache.kafka.coordinator.group.assignor.SimpleAssignor": "simple",
    ]

    /// The name of the assignor that an entry selects. As in Kafka, an entry is a name or a class.
    package static func name(of entry: String) -> String { Self.byClass[entry] ?? entry }

    /// Names the assignors in a value that do not exist; nil if there are none, or if `key` is another config.
    ///
    /// They do not prevent the start, because the previous release starts with them.
    package static func warning(key: String, value: String) -> String? {
        guard let known = Self.builtIn[key] else { return nil }
        let entries: [String] = value.split(separator: ",").map { String($0).trimmed }
        let unknown = entries.filter { !known.contains(Self.name(of: $0)) }
        guard !unknown.isEmpty else { return nil }
        return "there is no assignor \(unknown.joined(separator: " or ")); use \(known.joined(separator: " or "))"
    }
}
