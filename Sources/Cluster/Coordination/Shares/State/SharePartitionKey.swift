package import Core

/// Names a share partition: a partition as one share group reads it.
package struct SharePartitionKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var group: ExactText
    package var partition: TopicIDPartition

    package init(group: ExactText, partition: TopicIDPartition) {
        self.group = group
        self.partition = partition
    }

    /// Reads a key of FindCoordinator. The group id may contain colons.
    package init?(coordinatorKey: String) {
        let parts = coordinatorKey.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        guard parts.count >= 3, let id = KafkaUUID(String(Substring(parts[parts.count - 2]))),
            let index = Int32(Substring(parts[parts.count - 1]))
        else { return nil }
        let group = coordinatorKey.utf8[..<parts[parts.count - 3].endIndex]
        guard !group.isEmpty else { return nil }
        self.init(
            group: ExactText(String(Substring(group))),
            partition: TopicIDPartition(topicID: TopicID(id), partition: PartitionIndex(index)))
    }

    /// The text whose hash selects the share coordinator.
    package var coordinatorKey: String { "\(self.group.text):\(self.partition.topicID):\(self.partition.partition)" }

    package var description: String { self.coordinatorKey }

    package static func < (lhs: SharePartitionKey, rhs: SharePartitionKey) -> Bool {
        lhs.group == rhs.group ? lhs.partition < rhs.partition : lhs.group < rhs.group
    }
}
