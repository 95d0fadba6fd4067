import Core
import Wire

/// The configs that say which old records a topic removes.
package struct TopicRetention: Hashable, Sendable {
    /// `retention.ms` and `retention.bytes`; negative for no limit.
    package var milliseconds: Int64
    package var bytes: Int64
    /// The entries of `cleanup.policy`.
    package var deletes: Bool
    package var compacts: Bool

    private static let featurePrefix = "apus.retention."

    package init(milliseconds: Int64, bytes: Int64, deletes: Bool, compacts: Bool) {
        self.milliseconds = milliseconds
        self.bytes = bytes
        self.deletes = deletes
        self.compacts = compacts
    }

    /// The feature by which a broker registers the retention of its file. It is never finalized.
    package var featureName: String { Self.featurePrefix + self.hexadecimal }

    /// What the features of a broker say; nil for a broker of Kafka or of a release up to 0.4.0.
    init?(features: some Sequence<String>) {
        guard let name = features.first(where: { $0.hasPrefix(Self.featurePrefix) }) else { return nil }
        self.init(hexadecimal: String(name.dropFirst(Self.featurePrefix.count)))
    }

    /// Takes the values that `configs` has.
    ///
    /// - Parameter prefix: `log.` for the configs of brokers.
    package func overridden(by configs: [String: String], prefix: String = "") -> TopicRetention {
        var result = self
        if let number = configs[prefix + "retention.ms"].flatMap({ Int64($0) }) { result.milliseconds = number }
        if let number = configs[prefix + "retention.bytes"].flatMap({ Int64($0) }) { result.bytes = number }
        if let policy = configs[prefix + "cleanup.policy"]?.split(separator: ",").map({ String($0).trimmed }) {
            result.deletes = policy.contains("delete")
            result.compacts = policy.contains("compact")
        }
        return result
    }

    /// The topic configs that set it.
    package var configs: [String: String] {
        let policy: [String] = (self.compacts ? ["compact"] : []) + (self.deletes ? ["delete"] : [])
        return [
            "retention.ms": "\(self.milliseconds)", "retention.bytes": "\(self.bytes)",
            "cleanup.policy": policy.joined(separator: ","),
        ]
    }

    /// Whether it deletes old segments that `other` keeps.
    package func isShorter(than other: TopicRetention) -> Bool {
        var longest = self.extended(to: other)
        longest.compacts = self.compacts
        return self.deletes && longest != self.extended(to: self)
    }

    /// The retention that keeps every record which this one or `other` keeps.
    package func extended(to other: TopicRetention) -> TopicRetention {
        func longer(_ first: Int64, _ second: Int64) -> Int64 { min(first, second) < 0 ? -1 : max(first, second) }
        return TopicRetention(
            milliseconds: longer(self.milliseconds, other.milliseconds), bytes: longer(self.bytes, other.bytes),
            deletes: self.deletes && other.deletes, compacts: self.compacts && other.compacts)
    }
}
