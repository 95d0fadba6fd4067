package import ApusCore

extension MetadataImage {
    /// Whether the topic was deleted, and can be brought back.
    package func isBinned(_ id: TopicID) -> Bool { self.bin[id] != nil && self.topics[id] == nil }

    /// Whether the bin has a topic with this name that was deleted at `time` or later, or that has no namesake.
    package func isBinned(name: String, usedSince time: Timestamp) -> Bool {
        guard let times = self.deletionTimes[name] else { return false }
        return self.topicIDs[name] == nil || times.values.contains { $0 >= time }
    }

    /// The name of a topic that exists or is in the bin. Nothing that belongs to such a topic may be erased.
    package func keptName(of id: TopicID) -> String? { self.topics[id]?.name ?? self.bin[id]?.name }

    /// The leader epoch in which all partitions of a topic came back from the bin. Earlier epochs ended at its deletion.
    package func undeletedEpoch(of id: TopicID) -> LeaderEpoch? {
        let text: String? = self.configuration(of: BinEntry.resource(of: id))[BinEntry.undeletedEpochKey]
        return text.flatMap { Int32($0) }.map { LeaderEpoch(rawValue: $0) }
    }

    mutating func setBinEntry(_ entry: BinEntry?, of id: TopicID) {
        if let old = self.bin[id] {
            self.deletionTimes.update(old.name) { times in
                times?[id] = nil
                if times?.isEmpty == true { times = nil }
            }
        }
        self.bin[id] = entry
        guard let entry, entry.retention == nil else { return }
        self.deletionTimes.update(entry.name) { times in
            if times == nil { times = [:] }
            times?[id] = entry.time
        }
    }
}
