import Core

/// The offsets of a group: committed offsets, and pending offsets of open transactions.
struct GroupOffsets: Equatable, Sendable {
    /// A partition, with its topic as a number from `TopicNames`.
    struct Partition: Hashable, Comparable, Sendable {
        var topic: TopicNames.Number
        var index: PartitionIndex

        static func < (lhs: Partition, rhs: Partition) -> Bool {
            (lhs.topic, lhs.index) < (rhs.topic, rhs.index)
        }
    }

    /// The producers with a pending offset for a partition. There is usually one.
    private struct Producers: Equatable, Sendable {
        var first: ProducerID
        var others: [ProducerID] = []

        /// - Returns: false if no producer is left.
        mutating func remove(_ producer: ProducerID) -> Bool {
            if self.first != producer {
                self.others.removeAll { $0 == producer }
                return true
            }
            guard let next = self.others.popLast() else { return false }
            self.first = next
            return true
        }
    }

    /// Contains no empty entries.
    private var topics: [TopicNames.Number: PartitionOffsets] = [:]
    /// Contains no empty entries.
    private var pending: [ProducerID: [Partition: CommittedOffset]] = [:]
    /// The producers in `pending` by partition.
    private var producers: [Partition: Producers] = [:]
    private(set) var count = 0

    var isEmpty: Bool { self.topics.isEmpty && self.pending.isEmpty }

    var hasPending: Bool { !self.pending.isEmpty }

    func hasPending(_ partition: Partition) -> Bool {
        !self.producers.isEmpty && self.producers[partition] != nil
    }

    /// The partitions with a pending offset for which `condition` returns true.
    func pendingPartitions(where condition: (TopicNames.Number, CommittedOffset) -> Bool) -> Set<Partition> {
        var found: Set<Partition> = []
        for offsets in self.pending.values {
            for (partition, offset) in offsets where condition(partition.topic, offset) { found.insert(partition) }
        }
        return found
    }

    /// Visits all committed and pending offsets, in any order.
    func visit(_ body: (TopicNames.Number, CommittedOffset) -> Void) {
        for (topic, offsets) in self.topics {
            for offset in offsets.entries { body(topic, offset) }
        }
        for (partition, offset) in self.pending.values.joined() { body(partition.topic, offset) }
    }

    subscript(partition: Partition) -> CommittedOffset? { self.topics[partition.topic]?[partition.index] }

    func entries(of topic: TopicNames.Number) -> ContiguousArray<CommittedOffset> { self.topics[topic]?.entries ?? [] }

    /// The topics with committed offsets, in ascending order of number.
    var sortedTopics: [(topic: TopicNames.Number, offsets: PartitionOffsets)] {
        self.topics.map { (topic: $0.key, offsets: $0.value) }.sorted { $0.topic < $1.topic }
    }

    /// Those of `numbers` that have committed offsets, in ascending order.
    func sortedTopics(among numbers: [TopicNames.Number]) -> [(topic: TopicNames.Number, offsets: PartitionOffsets)] {
        numbers.sorted().compactMap { number in self.topics[number].map { (topic: number, offsets: $0) } }
    }

    /// The partitions with pending offsets, in ascending order.
    var sortedPendingPartitions: [Partition] { self.producers.keys.sorted() }

    mutating func commit(_ offset: CommittedOffset, topic: TopicNames.Number) {
        if self.topics[topic, default: PartitionOffsets()].set(offset) { self.count += 1 }
    }

    /// Stores a pending offset until the transaction of `producer` ends.
    mutating func addPending(_ offset: CommittedOffset, topic: TopicNames.Number, producer: ProducerID) {
        let partition = Partition(topic: topic, index: offset.partition)
        guard self.pending[producer, default: [:]].updateValue(offset, forKey: partition) == nil else { return }
        if self.producers[partition]?.others.append(producer) == nil {
            self.producers[partition] = Producers(first: producer)
        }
    }

    /// Removes the committed and pending offsets of a partition.
    mutating func remove(_ partition: Partition) {
        if self.topics[partition.topic]?.remove(partition.index) == true {
            self.count -= 1
            if self.topics[partition.topic]?.isEmpty == true { self.topics[partition.topic] = nil }
        }
        guard let producers = self.producers.removeValue(forKey: partition) else { return }
        for producer in [producers.first] + producers.others {
            self.pending[producer]?[partition] = nil
            if self.pending[producer]?.isEmpty == true { self.pending[producer] = nil }
        }
    }

    /// Ends the transaction of `producer` and commits or discards its pending offsets. An offset that was committed
    /// later without a transaction is kept.
    mutating func endTransaction(of producer: ProducerID, isCommit: Bool) {
        guard let offsets = self.pending.removeValue(forKey: producer) else { return }
        for (partition, offset) in offsets {
            if self.producers[partition]?.remove(producer) == false { self.producers[partition] = nil }
            guard isCommit, self[partition].map({ $0.recordOffset < offset.recordOffset }) ?? true else { continue }
            self.commit(offset, topic: partition.topic)
        }
    }
}
