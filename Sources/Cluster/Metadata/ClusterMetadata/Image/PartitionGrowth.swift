package import Core

/// Says that partitions were added to a topic, for the group coordinators that have no leader at that moment.
///
/// It is a config of `resource`, which Kafka and earlier releases keep without reading it. The key is
/// `apus.added.TOPIC_ID.FIRST_PARTITION`. The value has the version 0, the new number of partitions, and the time.
package struct PartitionGrowth: Hashable, Sendable {
    package let topic: TopicID
    package let partitions: Range<Int32>
    package let time: Timestamp

    package static let resource = ConfigResource.broker(-12)
    /// How long a coordinator can be offline and still learn of it.
    private static let lifetimeMilliseconds: Int64 = 7 * 86_400_000
    private static let prefix = "apus.added."

    package init(topic: TopicID, partitions: Range<Int32>, time: Timestamp) {
        self.topic = topic
        self.partitions = partitions
        self.time = time
    }

    private init?(key: String, value: String) {
        let names = key.dropFirst(Self.prefix.count).split(separator: ".")
        let numbers = value.split(separator: " ").compactMap { Int64($0) }
        guard names.count == 2, let topic = KafkaUUID(String(names[0])), let first = Int32(names[1]),
            numbers.count == 3, numbers[0] == 0, let end = Int32(exactly: numbers[1]), 0 <= first, first < end
        else { return nil }
        self.init(topic: TopicID(topic), partitions: first..<end, time: Timestamp(numbers[2]))
    }

    /// Those among the configs of `resource` that this release can read, in the order of their keys.
    package static func all(in configs: [String: String]) -> [PartitionGrowth] {
        configs.sorted { $0.key < $1.key }.compactMap { PartitionGrowth(key: $0.key, value: $0.value) }
    }

    package var key: String { "\(Self.prefix)\(self.topic).\(self.partitions.lowerBound)" }

    package var value: String { "0 \(self.partitions.upperBound) \(self.time.rawValue)" }

    /// Whether it can be forgotten.
    package func isOutdated(in image: MetadataImage, at now: Timestamp) -> Bool {
        image.keptName(of: self.topic) == nil || now - self.time > Self.lifetimeMilliseconds
    }
}
