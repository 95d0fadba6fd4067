package import Core

/// Measures the longest time without a stored batch, for single partitions and for all together.
package struct PauseWatch: Hashable, Sendable {
    private var last: [PartitionIndex: Instant] = [:]
    private var lastOfAll: Instant?
    /// Between two stored batches of any partition.
    package private(set) var longest = Interval.zero
    /// The longest pause of a single partition, while it has batches to send.
    package private(set) var longestOfPartition = Interval.zero

    package init() {}

    /// A batch that was created at `began` was stored.
    package mutating func succeeded(_ partition: PartitionIndex, began: Instant, now: Instant) {
        if let last = self.lastOfAll { self.longest = max(self.longest, now - last) }
        self.lastOfAll = now
        let since = self.last[partition].map { max($0, began) } ?? began
        self.longestOfPartition = max(self.longestOfPartition, now - since)
        self.last[partition] = now
    }
}
