package import Core

/// A topic with its name, id and partitions.
///
/// Partition indexes have no gaps, so the index of a partition is its position.
package struct TopicImage: Hashable, Sendable {
    package let name: String
    package let id: TopicID
    package internal(set) var partitions: [PartitionState]

    package init(name: String, id: TopicID, partitions: [PartitionState] = []) {
        self.name = name
        self.id = id
        self.partitions = partitions
    }

    /// The partition with this index; nil if it does not exist.
    package subscript(index: PartitionIndex) -> PartitionState? {
        let position = Int(index.rawValue)
        return self.partitions.indices.contains(position) ? self.partitions[position] : nil
    }

    /// Whether the partition exists. This is cheaper than reading its state.
    package func contains(_ index: PartitionIndex) -> Bool {
        index.rawValue >= 0 && Int(index.rawValue) < self.partitions.count
    }

    /// The indexes of the partitions, ascending.
    package var partitionIndexes: some Collection<PartitionIndex> {
        (0..<Int32(self.partitions.count)).lazy.map { PartitionIndex(rawValue: $0) }
    }
}
