package import Core

/// The rows of one partition that a table removes, because the end of the log was truncated.
package struct TableCut: Equatable, Sendable {
    package let partition: PartitionIndex
    /// The first offset that loses its row.
    package let offset: Offset
    /// The rows up to this epoch have outlived an earlier loss of the log, and stay.
    package let keptEpoch: LeaderEpoch?

    package init(partition: PartitionIndex, offset: Offset, keptEpoch: LeaderEpoch?) {
        precondition(offset >= 0, "a cut is within the log")
        self.partition = partition
        self.offset = offset
        self.keptEpoch = keptEpoch
    }

    /// Whether the row of this record of the partition goes.
    package func removes(_ offset: Offset, in epoch: LeaderEpoch) -> Bool {
        guard let kept = self.keptEpoch else { return offset >= self.offset }
        return offset >= self.offset && epoch > kept
    }

    /// False if the bounds of a data file show that none of its rows go.
    package func mayConcern(_ file: TableFile) -> Bool {
        guard let partitions = file.longBounds(of: KafkaColumn.partition.rawValue),
            let offsets = file.longBounds(of: KafkaColumn.offset.rawValue)
        else { return true }
        return partitions.contains(Int64(self.partition.rawValue)) && offsets.upperBound >= self.offset.rawValue
    }
}
