package import Core

extension MetadataImage {
    /// Whether the topic was deleted, and can be brought back.
    package func isBinned(_ id: TopicID) -> Bool { self.bin[id] != nil && self.topics[id] == nil }

    /// Whether the bin has a topic with this name that was deleted at `time` or later, or that has no namesake.
    package func isBinned(name: String, usedSince time: Timestamp) -> Bool {
        !self.binnedTopics(named: name, since: self.topicIDs[name] == nil ? nil : time).isEmpty
    }

    /// The topics in the bin that had this name, and were deleted at `time` or later. A topic whose deletion was cut
    /// short has an entry too, but is not among them.
    package func binnedTopics(named name: String, since time: Timestamp?) -> [TopicID] {
        self.deletionTimes[name]?.filter { $0.value >= time ?? $0.value }.keys.filter(self.isBinned).sorted() ?? []
    }

    /// Whether a transaction was committed that was open in a topic at its deletion, or at the restore of the cluster. No
    /// coordinator sends that marker any more.
    package func owesCommit(of producer: ProducerID, epoch: ProducerEpoch, to topic: TopicID) -> Bool {
        self.configuration(of: BinEntry.resource(of: topic))[BinEntry.commitKey(of: producer, epoch: epoch)] != nil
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
