package import ApusCore

extension MetadataImage {
    /// Whether the topic was deleted, and can be brought back.
    package func isBinned(_ id: TopicID) -> Bool { self.bin[id] != nil && self.topics[id] == nil }

    /// The name of a topic that exists or is in the bin. Nothing that belongs to such a topic may be erased.
    package func keptName(of id: TopicID) -> String? { self.topics[id]?.name ?? self.bin[id]?.name }
}
