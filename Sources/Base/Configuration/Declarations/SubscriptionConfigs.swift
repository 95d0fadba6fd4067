import Core

/// The configs of a subscription to client metrics (KIP-714).
enum SubscriptionConfigs {
    static let all: [ConfigKey] = [
        ConfigKey(
            "interval.ms", .int, "300000", .medium,
            "How often clients push their metrics, from 100 to 3600000."),
        ConfigKey(
            "match", .list, "", valid: .list(), .medium,
            "Conditions such as client_id=orders-.* that select clients. A client must meet every condition. "
                + "An empty list selects all clients."),
        ConfigKey(
            "metrics", .list, "", valid: .list(), .medium,
            "The prefixes of the names of the metrics to push; * for all, none if empty."),
    ]

    /// A value without the repeated entries of a list, which Kafka accepts and stores.
    static func withoutRepetitions(_ text: String) -> String {
        var seen: Set<String> = []
        return text.split(separator: ",", omittingEmptySubsequences: false)
            .filter { seen.insert($0.trimmed).inserted }.joined(separator: ",")
    }
}
