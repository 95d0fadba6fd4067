import Core
import Messages
import Metadata
import Wire

/// The topics known to consumer groups, with Kafka's hash of each topic's metadata. Groups use the hash to detect
/// changes.
struct TopicCatalog: Sendable {
    private(set) var image = MetadataImage()
    /// Incremented when topics, their partitions or the racks of their replicas may have changed.
    private(set) var revision: Int64 = 0
    /// The offset of the newest metadata that may contain new topics. Regular expressions must then be resolved again.
    private(set) var newTopicsOffset: Offset = -1
    /// The hashes of topics that were requested since the last change.
    private var hashes: [String: UInt64] = [:]

    mutating func update(_ image: MetadataImage, hasNewTopics: Bool, hasChangedTopics: Bool) {
        self.image = image
        if hasNewTopics { self.newTopicsOffset = image.lastOffset }
        guard hasNewTopics || hasChangedTopics else { return }
        self.revision += 1
        self.hashes = [:]
    }

    /// The metadata hash for a group with these subscribed topics. Topics that do not exist are ignored.
    mutating func hash(of topics: some Sequence<String>) -> Int64 {
        var words: [UInt8] = []
        for topic in topics.filter({ self.image.topicIDs[$0] != nil }).sorted() {
            if let hash = self.hash(of: topic) { words.append(littleEndian: hash) }
        }
        return words.isEmpty ? 0 : Int64(bitPattern: XXH3.hash(words))
    }

    private mutating func hash(of name: String) -> UInt64? {
        if let hash = self.hashes[name] { return hash }
        guard let topic = self.image.topic(named: name) else { return nil }
        var bytes: [UInt8] = [0]
        bytes.append(littleEndian: topic.id.uuid.high)
        bytes.append(littleEndian: topic.id.uuid.low)
        bytes.append(characters: name)
        bytes.append(littleEndian: UInt32(truncatingIfNeeded: topic.partitions.count))
        for (index, partition) in topic.partitions.enumerated() {
            bytes.append(littleEndian: UInt32(truncatingIfNeeded: index))
            for rack in partition.replicas.compactMap({ self.image.brokers[$0]?.rack }).sorted() {
                bytes.append(littleEndian: UInt32(truncatingIfNeeded: rack.utf16.count))
                bytes.append(characters: rack)
            }
        }
        let hash = XXH3.hash(bytes)
        self.hashes[name] = hash
        return hash
    }
}

extension [UInt8] {
    fileprivate mutating func append(littleEndian value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.littleEndian) { self.append(contentsOf: $0) }
    }

    /// Appends a string like the hashing library of Kafka: the UTF-16 code units, then their number.
    fileprivate mutating func append(characters text: String) {
        for unit in text.utf16 { self.append(littleEndian: unit) }
        self.append(littleEndian: UInt32(truncatingIfNeeded: text.utf16.count))
    }
}

/// The number of members of a group for each subscription.
struct SubscriptionCounts: Equatable, Sendable {
    /// The number of members by topic name.
    private(set) var names: [String: Int] = [:]
    /// The number of members by regular expression.
    private(set) var patterns: [String: Int] = [:]

    /// Each regular expression is stored with all topics that it matches.
    private static let patternsMax = 100

    /// Throws if the subscriptions have grown beyond their limits.
    func checkGrowth(from old: SubscriptionCounts) throws(GroupRefusal) {
        guard self.names.count <= max(subscribedNamesMax, old.names.count),
            self.patterns.count <= max(Self.patternsMax, old.patterns.count)
        else {
            throw GroupRefusal(
                .invalidRequest,
                "A group may subscribe to \(subscribedNamesMax) topic names and \(Self.patternsMax) regular expressions at most."
            )
        }
    }

    mutating func add(names: [String]) {
        for name in names { self.names[name, default: 0] += 1 }
    }

    mutating func remove(names: [String]) {
        for name in names { self.names.decrease(name) }
    }

    mutating func add(_ member: ConsumerMember) {
        self.add(names: member.metadata.subscribedTopicNames)
        if !member.pattern.isEmpty { self.patterns[member.pattern, default: 0] += 1 }
    }

    mutating func remove(_ member: ConsumerMember) {
        self.remove(names: member.metadata.subscribedTopicNames)
        if !member.pattern.isEmpty { self.patterns.decrease(member.pattern) }
    }
}

extension [String: Int] {
    fileprivate mutating func decrease(_ key: String) {
        guard let count = self[key] else { return }
        self[key] = count > 1 ? count - 1 : nil
    }
}
