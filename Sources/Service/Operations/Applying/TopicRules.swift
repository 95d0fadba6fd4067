import Configuration
import Core
import Metadata

/// What the configs of topics mean for a plan.
enum TopicRules {
    /// Reassignments set and remove these.
    static let throttles = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"]

    static func isReserved(_ topic: String) -> Bool { InternalTopic.isInternal(topic) || topic.hasPrefix("__apus_") }

    static func isProtected(_ topic: Resource) -> Bool { topic.configs[DeletionProtection.key] == "true" }

    static func liftsProtection(_ declared: Resource) -> Bool { declared.configs[DeletionProtection.key] == "false" }

    /// Whether a config stays although the file omits it.
    static func isKept(_ name: String) -> Bool {
        name == DeletionProtection.key || name == "apus.storage" || Self.throttles.contains(name)
            || ConfigTable.topic[name] == nil
    }

    /// One spelling for all texts that a broker reads as the same value.
    static func normalized(_ name: String, _ text: String) -> String {
        if name == "cleanup.policy" { return Set(ConfigValue.entries(text)).sorted().joined(separator: ",") }
        do {
            return try ConfigTable.topic[name]?.parse(text).text ?? text
        } catch {
            // Another version of the broker may allow more.
            return text
        }
    }
}
