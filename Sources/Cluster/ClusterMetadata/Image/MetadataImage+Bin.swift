package import ApusCore

extension MetadataImage {
    /// Whether the topic was deleted, and can be brought back.
    package func isBinned(_ id: TopicID) -> Bool { self.bin[id] != nil && self.topics[id] == nil }

    /// The name of a topic that exists or is in the bin. Nothing that belongs to such a topic may be erased.
    package func keptName(of id: TopicID) -> String? { self.topics[id]?.name ?? self.bin[id]?.name }

    /// The leader epoch in which all partitions of a topic came back from the bin. Earlier epochs ended at its deletion.
    package func undeletedEpoch(of id: TopicID) -> LeaderEpoch? {
        let text: String? = self.configuration(of: BinEntry.resource(of: id))[BinEntry.undeletedEpochKey]
        return text.flatMap { Int32($0) }.map { LeaderEpoch(rawValue: $0) }
    }
}
