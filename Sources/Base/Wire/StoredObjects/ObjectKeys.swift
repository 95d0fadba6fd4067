package import Core

/// The name of an object of a partition: the leader epoch of its writer, and a number that the writer counts up.
///
/// An epoch has one writer, so a key never gets other bytes.
package struct ObjectID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var epoch: LeaderEpoch
    package var number: Int64

    package init(epoch: LeaderEpoch, number: Int64) {
        self.epoch = epoch
        self.number = number
    }

    package static func < (lhs: Self, rhs: Self) -> Bool { (lhs.epoch, lhs.number) < (rhs.epoch, rhs.number) }

    package var description: String {
        "\(ObjectKeys.digits(Int64(self.epoch.rawValue), width: 10))-\(ObjectKeys.digits(self.number))"
    }
}

/// The keys in an object store. Numbers have a fixed width, so that keys ascend with them. Prefixes end with a slash.
package enum ObjectKeys {
    /// The kinds of objects of a partition, with the names of their folders.
    package enum Kind: String, Hashable, Sendable {
        case segment = "segments"
        case manifest = "manifests"
        case page = "pages"
        /// Its id is that of the manifest that it answers.
        case receipt = "receipts"
    }

    /// What a key stands for.
    package enum Meaning: Hashable, Sendable {
        case identity(KafkaUUID)
        case notice(Offset)
        case partition(TopicIDPartition, ObjectKeys.Kind, ObjectID)
        case writeAheadObject(KafkaUUID, number: Int64)
    }

    package static let identities = "identity/"
    package static let notices = "notices/"
    package static let topics = "topics/"
    package static let writeAheadLogs = "streams/"

    package static func identity(_ id: KafkaUUID) -> String { "\(Self.identities)\(id)" }

    package static func notice(_ offset: Offset) -> String { Self.notices + Self.digits(offset.rawValue) }

    package static func topic(_ id: TopicID) -> String { "\(Self.topics)\(id)/" }

    package static func partition(_ id: TopicIDPartition) -> String {
        "\(Self.topic(id.topicID))\(Self.digits(Int64(id.partition.rawValue), width: 10))/"
    }

    package static func folder(_ kind: Kind, of id: TopicIDPartition) -> String {
        "\(Self.partition(id))\(kind.rawValue)/"
    }

    package static func key(_ kind: Kind, _ object: ObjectID, of id: TopicIDPartition) -> String {
        Self.folder(kind, of: id) + object.description
    }

    /// The key by which a broker says that its log needs none of the segments of a manifest.
    package static func receipt(for manifest: ObjectID, of id: TopicIDPartition, from broker: NodeID) -> String {
        "\(Self.key(.receipt, manifest, of: id))-\(Self.digits(Int64(broker.rawValue), width: 10))"
    }

    /// The manifest and the broker of a receipt; nil for any other key.
    package static func parseReceipt(_ key: String) -> (manifest: ObjectID, broker: NodeID)? {
        guard case .partition(_, .receipt, let manifest) = Self.parse(key) else { return nil }
        return Self.shortNumber(String(key.suffix(10))).map { (manifest, NodeID($0)) }
    }

    package static func writeAheadLog(_ id: KafkaUUID) -> String { "\(Self.writeAheadLogs)\(id)/" }

    package static func writeAheadObject(_ id: KafkaUUID, number: Int64) -> String {
        Self.writeAheadLog(id) + Self.digits(number)
    }

    /// Nil for a key that Apus does not write. Such objects are never deleted.
    package static func parse(_ key: String) -> Meaning? {
        let parts = key.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        switch (parts[0] + "/", parts.count) {
        case (Self.identities, 2):
            return KafkaUUID(parts[1]).map { .identity($0) }
        case (Self.notices, 2):
            return Self.number(parts[1]).map { .notice(Offset($0)) }
        case (Self.writeAheadLogs, 3):
            guard let id = KafkaUUID(parts[1]), let number = Self.number(parts[2]) else { return nil }
            return .writeAheadObject(id, number: number)
        case (Self.topics, 5):
            let name = parts[4].split(separator: "-", omittingEmptySubsequences: false).map(String.init)
            guard let topic = KafkaUUID(parts[1]), let index = Self.shortNumber(parts[2]),
                let kind = Kind(rawValue: parts[3]), name.count == (kind == .receipt ? 3 : 2),
                let epoch = Self.shortNumber(name[0]), let number = Self.number(name[1]),
                kind != .receipt || Self.shortNumber(name[2]) != nil
            else { return nil }
            return .partition(
                TopicIDPartition(topicID: TopicID(topic), partition: PartitionIndex(index)), kind,
                ObjectID(epoch: LeaderEpoch(epoch), number: number))
        default:
            return nil
        }
    }

    /// The topic whose prefix is `folder`.
    package static func topicID(ofFolder folder: String) -> TopicID? {
        guard folder.hasPrefix(Self.topics), folder.hasSuffix("/") else { return nil }
        return KafkaUUID(String(folder.dropFirst(Self.topics.count).dropLast())).map { TopicID($0) }
    }

    static func digits(_ number: Int64, width: Int = 20) -> String { number.padded(to: width) }

    static func number(_ text: String, width: Int = 20) -> Int64? {
        text.utf8.count == width && text.utf8.allSatisfy { (48...57).contains($0) } ? Int64(text) : nil
    }

    private static func shortNumber(_ text: String) -> Int32? {
        Self.number(text, width: 10).flatMap { Int32(exactly: $0) }
    }
}
