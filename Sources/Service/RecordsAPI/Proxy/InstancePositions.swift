import API
import Core
import Metadata

/// Where a consumer instance reads next. A poll takes a copy, reads, and moves on only if nothing has changed meanwhile.
struct InstancePositions: Sendable {
    struct Position: Equatable, Sendable {
        var offset: Offset
        /// Of the last batch that was read, by which the leader detects a truncation.
        var epoch = LeaderEpoch.unknown
        /// A topic that is created again begins anew.
        var topic: TopicID
    }

    /// Nil for a partition that starts at the group's committed offset.
    private(set) var byPartition: [TopicPartition: Position?] = [:]
    private(set) var revision = 0
    /// The last topic that has had its turn.
    private var lastTopic = ""
    /// Whether a poll has returned records since the last commit.
    private(set) var hasUncommitted = false
    /// Whether a rebalance has taken the positions of such records.
    private var hasLostUncommitted = false

    var partitions: [TopicPartition] { self.byPartition.keys.sorted() }

    /// The known positions, without those in topics that were deleted since.
    func valid(in image: MetadataImage) -> [TopicPartition: Position] {
        self.byPartition.compactMapValues { $0 }.filter { $0.value.topic == image.topicIDs[$0.key.topic] }
    }

    /// The partitions by topic, in the order in which they have their turn.
    var turns: [(topic: String, partitions: [PartitionIndex])] {
        Dictionary(grouping: self.partitions, by: \.topic).map {
            (topic: $0.key, partitions: $0.value.map(\.partition))
        }
        .sorted { ($0.topic <= self.lastTopic ? 1 : 0, $0.topic) < ($1.topic <= self.lastTopic ? 1 : 0, $1.topic) }
    }

    /// - Parameter keepsPositions: false after a rebalance, because another member may have read on.
    mutating func assign(_ partitions: [TopicPartition], keepsPositions: Bool) {
        let old = keepsPositions ? self.byPartition : [:]
        if !keepsPositions, exchange(&self.hasUncommitted, with: false) { self.hasLostUncommitted = true }
        self.byPartition = Dictionary(partitions.map { ($0, old[$0] ?? nil) }) { first, _ in first }
        self.revision += 1
    }

    /// - Parameter image: has the topics that the offsets belong to. A partition of another topic loses its position.
    /// - Throws: 409 for the first partition that is not assigned; nothing has changed then.
    mutating func seek(_ offsets: [TopicPartition: Offset], in image: MetadataImage) throws(APIError) {
        if let other = offsets.keys.sorted().first(where: { self.byPartition[$0] == nil }) {
            throw APIError(
                status: 409, code: 40903,
                "\(other) is not assigned to the instance. After a subscription, fetch records until it is.")
        }
        for (partition, offset) in offsets {
            let position: Position? = image.topicIDs[partition.topic].map { Position(offset: offset, topic: $0) }
            self.byPartition.updateValue(position, forKey: partition)
        }
        self.revision += 1
    }

    /// What a poll, or one of its rounds, has read.
    struct Progress {
        /// Of the copy with which it began.
        var revision: Int
        var positions: [TopicPartition: Position]
        var lastTopic: String?
        var hasRecords = false
    }

    /// Returns false if the positions have changed since the poll took its copy. Its records must then be dropped.
    mutating func advance(_ progress: Progress) -> Bool {
        guard progress.revision == self.revision else { return false }
        let moved = progress.positions.filter { self.byPartition[$0.key] != .some($0.value) }
        for (partition, position) in moved { self.byPartition[partition] = position }
        if !moved.isEmpty { self.revision += 1 }
        self.lastTopic = progress.lastTopic ?? self.lastTopic
        if progress.hasRecords {
            self.hasUncommitted = true
            self.hasLostUncommitted = false
        }
        return true
    }

    /// The offsets that commit all returned records. Nil, once, if a rebalance has made that impossible.
    mutating func offsetsToCommit(in image: MetadataImage) -> [TopicPartition: Offset]? {
        exchange(&self.hasLostUncommitted, with: false) ? nil : self.valid(in: image).mapValues(\.offset)
    }

    /// - Parameter revision: at the time of `offsetsToCommit`.
    mutating func committed(at revision: Int) {
        if revision == self.revision { self.hasUncommitted = false }
    }
}
