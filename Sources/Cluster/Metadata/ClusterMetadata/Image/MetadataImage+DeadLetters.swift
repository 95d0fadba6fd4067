import Core

/// The configs for the dead letters of share groups (KIP-1191).
package enum DeadLetterConfigKey {
    /// Of a group: the name of its dead-letter topic.
    package static let topic = "errors.deadletterqueue.topic.name"
    /// Of a group: whether a letter has a copy of its record.
    package static let copiesRecord = "errors.deadletterqueue.copy.record.enable"
    /// Of a topic: whether it takes dead letters.
    package static let isEnabled = "errors.deadletterqueue.group.enable"

    /// The dead-letter topic in the configs of a group; nil if they name none.
    package static func topicName(in configs: [String: String]) -> String? {
        guard let name = configs[Self.topic]?.trimmed, !name.isEmpty else { return nil }
        return name
    }

    /// Whether a topic with these configs takes dead letters.
    package static func takesLetters(_ configs: [String: String]) -> Bool {
        configs[Self.isEnabled]?.trimmed.lowercased() == "true"
    }
}

extension MetadataImage {
    /// Nil if the group has none. The controller allows none at level 1 of `share.version`.
    package func deadLetterTopic(ofGroup group: String) -> String? {
        DeadLetterConfigKey.topicName(in: self.configuration(of: ConfigResource(kind: .group, name: group)))
    }
}
