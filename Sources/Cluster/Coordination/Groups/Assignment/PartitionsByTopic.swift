package import Core
package import Metadata

/// Partitions by topic id. There are no topics without partitions, and the partitions of each topic are in ascending
/// order.
package struct PartitionsByTopic: Equatable, Sendable {
    package private(set) var topics: [TopicID: [PartitionIndex]] = [:]

    package init() {}

    /// Topics and partitions may be in any order, and may be repeated.
    package init(_ entries: [(topic: TopicID, partitions: [PartitionIndex])]) {
        var topics: [TopicID: [PartitionIndex]] = [:]
        for (topic, partitions) in entries { topics[topic, default: []] += partitions }
        for (topic, partitions) in topics { self[topic] = partitions }
    }

    package init(_ partitions: [TopicIDPartition]) {
        for (topic, partitions) in Dictionary(grouping: partitions, by: \.topicID) {
            self[topic] = partitions.map(\.partition)
        }
    }

    package var isEmpty: Bool { self.topics.isEmpty }

    package var count: Int { self.topics.values.reduce(0) { $0 + $1.count } }

    /// The topics in ascending order.
    package var sorted: [(topic: TopicID, partitions: [PartitionIndex])] {
        self.topics.map { (topic: $0.key, partitions: $0.value) }.sorted { $0.topic < $1.topic }
    }

    /// All partitions in ascending order.
    package var all: [TopicIDPartition] { self.list(of: self.topics.keys.sorted()) }

    /// The partitions of these topics, in their order.
    func list(of topics: [TopicID]) -> [TopicIDPartition] {
        topics.flatMap { topic in self[topic].map { TopicIDPartition(topicID: topic, partition: $0) } }
    }

    /// The topics that still exist, in ascending order.
    package func named(in image: MetadataImage) -> [(topic: TopicImage, partitions: [PartitionIndex])] {
        self.sorted.compactMap { id, partitions in image.topic(id: id).map { (topic: $0, partitions: partitions) } }
    }

    /// The topics in ascending order, as elements of a message.
    func entries<Entry>(
        _ empty: Entry, topic: WritableKeyPath<Entry, TopicID>, partitions: WritableKeyPath<Entry, [PartitionIndex]>
    ) -> [Entry] {
        self.sorted.map {
            var entry = empty
            entry[keyPath: topic] = $0.topic
            entry[keyPath: partitions] = $0.partitions
            return entry
        }
    }

    /// The partitions of a topic. They may be set in any order; duplicates are removed.
    package subscript(topic: TopicID) -> [PartitionIndex] {
        get { self.topics[topic] ?? [] }
        set {
            var partitions = newValue
            if !zip(partitions, partitions.dropFirst()).allSatisfy({ $0 < $1 }) {
                partitions = Set(partitions).sorted()
            }
            self.topics[topic] = partitions.isEmpty ? nil : partitions
        }
    }
}

/// The partitions assigned to a member, each with the member epoch in which it was assigned. Offset commits with an
/// earlier epoch are rejected for that partition.
struct OwnedPartitions: Equatable, Sendable {
    /// Contains no empty entries.
    private(set) var topics: [TopicID: [PartitionIndex: Int32]] = [:]

    var isEmpty: Bool { self.topics.isEmpty }

    subscript(topic: TopicID) -> [PartitionIndex: Int32] {
        get { self.topics[topic] ?? [:] }
        _modify {
            // Partitions are added in place. Copying the others for each of them would take quadratic time.
            defer { if self.topics[topic]?.isEmpty == true { self.topics[topic] = nil } }
            yield &self.topics[topic, default: [:]]
        }
    }

    var all: some Sequence<TopicIDPartition> {
        self.topics.lazy.flatMap { topic, partitions in
            partitions.keys.lazy.map { TopicIDPartition(topicID: topic, partition: $0) }
        }
    }

    /// The partitions without their epochs.
    var partitions: PartitionsByTopic {
        var partitions = PartitionsByTopic()
        for (topic, epochs) in self.topics { partitions[topic] = Array(epochs.keys) }
        return partitions
    }

    /// Whether all of `partitions`, which a client sent, are in this set.
    func containsAll(_ partitions: some Sequence<(topic: TopicID, partitions: [PartitionIndex])>) -> Bool {
        partitions.allSatisfy { topic, indexes in
            guard let owned = self.topics[topic] else { return false }
            return indexes.allSatisfy { owned[$0] != nil }
        }
    }

    /// Whether any of `partitions`, which a client sent, is in this set.
    func containsAny(_ partitions: some Sequence<(topic: TopicID, partitions: [PartitionIndex])>) -> Bool {
        partitions.contains { topic, indexes in
            guard let owned = self.topics[topic] else { return false }
            return indexes.contains { owned[$0] != nil }
        }
    }
}
