/// A partition identified by topic name, as in old protocol versions and in directory names.
public struct TopicPartition: Hashable, Sendable, Comparable, CustomStringConvertible {
    public var topic: String
    public var partition: PartitionIndex

    /// The maximum length of a topic name, which consists of ASCII characters.
    public static let topicLengthMax = 249

    @inlinable
    public init(topic: String, partition: PartitionIndex) {
        self.topic = topic
        self.partition = partition
    }

    public static func < (lhs: TopicPartition, rhs: TopicPartition) -> Bool {
        (lhs.topic, lhs.partition) < (rhs.topic, rhs.partition)
    }

    /// The name of the partition directory: `topic-index`.
    public var description: String { "\(self.topic)-\(self.partition)" }
}

/// A partition identified by topic id, which distinguishes topics that were created again under the same name.
public struct TopicIDPartition: Hashable, Sendable, Comparable, CustomStringConvertible {
    public var topicID: TopicID
    public var partition: PartitionIndex

    @inlinable
    public init(topicID: TopicID, partition: PartitionIndex) {
        self.topicID = topicID
        self.partition = partition
    }

    public static func < (lhs: TopicIDPartition, rhs: TopicIDPartition) -> Bool {
        (lhs.topicID, lhs.partition) < (rhs.topicID, rhs.partition)
    }

    public var description: String { "\(self.topicID)-\(self.partition)" }
}
