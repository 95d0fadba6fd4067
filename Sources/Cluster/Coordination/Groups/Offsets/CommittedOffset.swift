import Core
import Messages

/// The committed offset of a partition. It has only 48 bytes because a coordinator may store millions of them.
struct CommittedOffset: Equatable, Sendable {
    var offset: Offset
    var commitTimestamp: Timestamp
    /// The offset of the commit record in the coordinator's log. When a transaction ends, its offset replaces the
    /// committed one only if its record is newer.
    var recordOffset: Offset
    var leaderEpoch: LeaderEpoch
    var partition: PartitionIndex
    var topicID: TopicNames.IDNumber
    private var details: Details?

    /// Fields that most commits do not have.
    private final class Details: Sendable, Equatable {
        let metadata: String
        let expireTimestamp: Timestamp

        init(metadata: String, expireTimestamp: Timestamp) {
            self.metadata = metadata
            self.expireTimestamp = expireTimestamp
        }

        static func == (lhs: Details, rhs: Details) -> Bool {
            lhs.metadata == rhs.metadata && lhs.expireTimestamp == rhs.expireTimestamp
        }
    }

    init(
        _ value: OffsetCommitValue, partition: PartitionIndex, topicID: TopicNames.IDNumber, recordOffset: Offset
    ) {
        self.offset = value.offset
        self.commitTimestamp = value.commitTimestamp
        self.recordOffset = recordOffset
        self.leaderEpoch = value.leaderEpoch
        self.partition = partition
        self.topicID = topicID
        let isPlain = value.metadata.isEmpty && value.expireTimestamp == .none
        self.details = isPlain ? nil : Details(metadata: value.metadata, expireTimestamp: value.expireTimestamp)
    }

    var metadata: String { self.details?.metadata ?? "" }

    /// When the offset expires, if the client requested a retention time.
    var expireTimestamp: Timestamp? {
        guard let time = self.details?.expireTimestamp, time != .none else { return nil }
        return time
    }
}

/// The committed offsets of one topic in one group, in ascending order of partition.
struct PartitionOffsets: Equatable, Sendable {
    private(set) var entries: ContiguousArray<CommittedOffset> = []

    var isEmpty: Bool { self.entries.isEmpty }

    subscript(partition: PartitionIndex) -> CommittedOffset? {
        let position = self.position(of: partition)
        return self.holds(partition, at: position) ? self.entries[position] : nil
    }

    /// - Returns: true if the partition had no offset.
    mutating func set(_ offset: CommittedOffset) -> Bool {
        let position = self.position(of: offset.partition)
        guard !self.holds(offset.partition, at: position) else {
            self.entries[position] = offset
            return false
        }
        self.entries.insert(offset, at: position)
        return true
    }

    /// - Returns: true if the partition had an offset.
    mutating func remove(_ partition: PartitionIndex) -> Bool {
        let position = self.position(of: partition)
        guard self.holds(partition, at: position) else { return false }
        self.entries.remove(at: position)
        return true
    }

    private func holds(_ partition: PartitionIndex, at position: Int) -> Bool {
        position < self.entries.count && self.entries[position].partition == partition
    }

    /// The position of the partition, or the position to insert it at. Most groups commit every partition of a topic,
    /// so the index is usually the position.
    private func position(of partition: PartitionIndex) -> Int {
        let guess = Int(partition.rawValue)
        if guess >= 0, self.holds(partition, at: guess) { return guess }
        if let last = self.entries.last, last.partition < partition { return self.entries.count }
        return self.entries.partitioningIndex { $0.partition >= partition }
    }
}
