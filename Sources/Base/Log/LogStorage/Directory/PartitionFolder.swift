package import Core

/// The name of a partition directory, and the state that it implies.
package struct PartitionFolder: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// `topic-0`: the partition's log.
        case current
        /// `topic-0.<id>-future`: a replica that is being moved into this log directory.
        case future
        /// `topic-0.<id>-delete`: to be removed.
        case deleted
        /// `topic-0.<id>-stray`: a replica that this broker no longer has.
        case stray
    }

    package var name: String
    package var partition: TopicPartition
    package var state: State

    /// The topic of the metadata log, which is not a regular partition.
    package static let metadataTopic = "__cluster_metadata"
    /// The maximum length of a file name.
    private static let nameBytesMax = 255
    /// The number of hexadecimal digits of the id in a name.
    private static let idCount = 32

    /// The folder of a partition's log.
    package init(_ partition: TopicPartition) {
        self.name = partition.description
        self.partition = partition
        self.state = .current
    }

    /// Parses the name of a directory. Returns nil unless a broker spells it exactly so. A long topic name may have
    /// been truncated.
    package init?(name: String) {
        var rest = Substring(name)
        var state = State.current
        for (suffix, suffixState) in Self.suffixes where name.hasSuffix(suffix) {
            guard let dot = name.dropLast(suffix.count).lastIndex(of: ".") else { continue }
            let id = name.dropLast(suffix.count)[dot...].utf8.dropFirst()
            guard id.count == Self.idCount, id.allSatisfy("0123456789abcdef".utf8.contains) else { return nil }
            rest = name[..<dot]
            state = suffixState
            break
        }
        guard let dash = rest.lastIndex(of: "-"), dash != rest.startIndex else { return nil }
        let digits = rest[rest.index(after: dash)...]
        guard let index = Int32(digits), String(index) == digits, rest[..<dash].utf8.allSatisfy(Self.isLegalInTopic)
        else { return nil }
        self.name = name
        self.partition = TopicPartition(topic: String(rest[..<dash]), partition: PartitionIndex(index))
        self.state = state
    }

    private static func isLegalInTopic(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
        default: false
        }
    }

    private static let suffixes: [(String, State)] = [("-delete", .deleted), ("-future", .future), ("-stray", .stray)]

    /// The name for another state. `id` makes it unique.
    package func renamed(to state: State, id: KafkaUUID) -> PartitionFolder {
        guard let suffix = Self.suffixes.first(where: { $0.1 == state })?.0 else {
            return PartitionFolder(self.partition)
        }
        let ending = ".\(id.high.padded(to: 16, radix: 16))\(id.low.padded(to: 16, radix: 16))\(suffix)"
        let index = "-\(self.partition.partition)"
        let topic = self.partition.topic.prefix(Self.nameBytesMax - ending.utf8.count - index.utf8.count)
        var folder = self
        folder.name = topic + index + ending
        folder.state = state
        return folder
    }

    /// Whether this is a name of the partition, in which the topic may have been truncated.
    package func isShortened(from partition: TopicPartition) -> Bool {
        self.partition == partition
            || self.name.utf8.count == Self.nameBytesMax && self.partition.partition == partition.partition
                && partition.topic.hasPrefix(self.partition.topic)
    }
}
