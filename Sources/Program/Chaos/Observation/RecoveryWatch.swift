package import Core

/// Measures how long each partition is unavailable after a fault.
///
/// A partition has recovered when a record was stored that was created after the fault.
package struct RecoveryWatch: Hashable, Sendable {
    private let harmBegan: Instant
    private let harmEnded: Instant
    private var recovered: [Interval?]

    /// - Parameter harmBegan: the start of the measurement.
    package init(partitionCount: Int, harmBegan: Instant, harmEnded: Instant) {
        self.harmBegan = harmBegan
        self.harmEnded = harmEnded
        self.recovered = Array(repeating: nil, count: partitionCount)
    }

    /// A batch that was created at `began` was stored.
    package mutating func succeeded(_ partition: PartitionIndex, began: Instant, now: Instant) {
        let index = Int(partition.rawValue)
        guard began >= self.harmEnded, self.recovered[index] == nil else { return }
        self.recovered[index] = now - self.harmBegan
    }

    package var writableCount: Int { self.recovered.filter { $0 != nil }.count }

    /// The time until all partitions have recovered; nil if one has not.
    package var untilAll: Interval? {
        var longest = Interval.zero
        for interval in self.recovered {
            guard let interval else { return nil }
            longest = max(longest, interval)
        }
        return longest
    }

    /// The time until half of the partitions have recovered; nil if they have not.
    package var untilHalf: Interval? {
        let sorted = self.recovered.compactMap(\.self).sorted()
        let place = (self.recovered.count - 1) / 2
        return place < sorted.count ? sorted[place] : nil
    }
}
