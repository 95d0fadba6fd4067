package import Core

/// A deleted topic that can be brought back, or the records that a lowered retention removes from a topic that exists.
///
/// It is stored in the configs of a topic that cannot exist, which Kafka and earlier releases keep without reading them. The
/// configs and partitions of a deleted topic are further configs there. Decision 0041 has the design.
package struct BinEntry: Hashable, Sendable {
    package var topicID: TopicID
    package var name: String
    /// The offset in the metadata log at which the entry began. It tells the entries of one topic apart.
    package var offset: Offset
    package var time: Timestamp
    package var expiry: Timestamp
    /// Whose share of the bin it takes.
    package var user: String
    package var partitionCount: Int
    /// The logs of a cloud topic are only caches, so brokers do not keep them.
    package var isCloud: Bool
    /// What held before it was lowered; nil for a deleted topic.
    package var retention: TopicRetention?
    /// Whether a lowered retention was undone. The entry stays for the replicas that are down.
    package var isRestored = false

    /// What a request asks for. It is the value of a config of `ConfigResource.Kind.bin`, whose key is the topic id.
    package enum Action: String, Sendable {
        case restore, purge
        /// Like `restore`, after it has deleted a topic with the same name.
        case replace
    }

    package static let key = "entry"
    /// Of a deleted topic: the entry of its lowered retention, which comes back with it.
    package static let loweredKey = "lowered"
    package static let configPrefix = "config."
    package static let partitionPrefix = "partition."
    /// The key of `MetadataImage.undeletedEpoch`, which outlasts the entry.
    package static let undeletedEpochKey = "undeleted.epoch"
    /// Begins the keys of `MetadataImage.owesCommit`, which outlast the entry too. A request has such a key as its action.
    package static let commitPrefix = "commit."
    private static let namePrefix = "bin:"

    package init(of topic: TopicImage, isCloud: Bool, offset: Offset, time: Timestamp, expiry: Timestamp, user: String)
    {
        self.topicID = topic.id
        self.name = topic.name
        self.offset = offset
        self.time = time
        self.expiry = expiry
        self.user = user
        self.partitionCount = topic.partitions.count
        self.isCloud = isCloud
    }

    /// The word for its kind in lists.
    package var cause: String { self.retention == nil ? "deletion" : "retention" }

    /// Where the entry of a topic is stored. Group coordinators store its offsets under the same name.
    package static func resource(of id: TopicID) -> ConfigResource { .topic("\(Self.namePrefix)\(id)") }

    /// - Parameter epoch: that of the transaction's records.
    package static func commitKey(of producer: ProducerID, epoch: ProducerEpoch) -> String {
        "\(Self.commitPrefix)\(producer.rawValue).\(epoch.rawValue)"
    }

    /// The inverse of `resource`; nil for the names of real topics.
    package static func topicID(ofResource name: String) -> TopicID? {
        guard name.utf8.starts(with: Self.namePrefix.utf8) else { return nil }
        return KafkaUUID(String(name.dropFirst(Self.namePrefix.count))).map { TopicID($0) }
    }
}

extension Sequence<BinEntry> {
    package var oldestFirst: [BinEntry] { self.sorted { $0.offset < $1.offset } }
}
