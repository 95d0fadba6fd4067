package import Core

/// What a collector has learned about a topic that the store has and the metadata lacks, for the collectors after it.
///
/// The body of the object is empty. Its key is `absent/<topic id>.deleted` or `absent/<topic id>.<time>`.
package struct TopicMark: Hashable, Sendable {
    package enum Finding: Hashable, Sendable {
        /// The metadata log had the deletion of the topic.
        case deleted
        /// Nothing has explained the topic since this time, which is not negative.
        case stray(since: Timestamp)
    }

    package var topic: TopicID
    package var finding: Finding

    package static let prefix = "absent/"
    private static let deletedName = "deleted"

    package init(_ topic: TopicID, _ finding: Finding) {
        self.topic = topic
        self.finding = finding
    }

    /// Nil for any other key.
    package init?(key: String) {
        let parts = key.dropFirst(Self.prefix.count).split(separator: ".").map(String.init)
        guard parts.count == 2, let id = KafkaUUID(parts[0]) else { return nil }
        self.init(TopicID(id), ObjectKeys.number(parts[1]).map { .stray(since: Timestamp($0)) } ?? .deleted)
        guard self.key == key else { return nil }
    }

    package var key: String {
        switch self.finding {
        case .deleted: "\(Self.prefix)\(self.topic).\(Self.deletedName)"
        case .stray(let since): "\(Self.prefix)\(self.topic).\(ObjectKeys.digits(since.rawValue))"
        }
    }
}
