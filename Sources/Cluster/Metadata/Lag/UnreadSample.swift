package import Core

/// A sample of the first unread records of a partition.
package struct UnreadSample: Hashable, Sendable {
    /// The timestamp of the first unread record.
    package var firstTime: Timestamp
    /// The stored size of the sampled batches.
    package var bytes: Int64
    /// The number of offsets in the sampled batches.
    package var offsetCount: Int64

    package init(firstTime: Timestamp, bytes: Int64, offsetCount: Int64) {
        self.firstTime = firstTime
        self.bytes = bytes
        self.offsetCount = offsetCount
    }

    /// The estimate of what is unread between the committed offset, at which the sample begins, and the high watermark.
    package func log(from committed: Offset, to end: Offset) -> UnreadLog {
        let lag = PartitionLag.records(from: committed, to: end)
        return UnreadLog(end: end, first: .data(self.firstTime), bytes: self.estimatedBytes(lag: lag))
    }

    /// The estimated size of `lag` records, if they are as large as the sampled ones.
    package func estimatedBytes(lag: Int64) -> Int64 {
        guard self.offsetCount > 0 else { return 0 }
        let estimate = Double(lag) / Double(self.offsetCount) * Double(self.bytes)
        return Int64(min(max(estimate, 0), 1e18))
    }
}
