package import Core

/// The recently replicated bytes of throttled partitions on a broker, either as leader or as follower (KIP-73).
///
/// All replicas count towards the rate, but only replicas outside the ISR wait. The calculation is the same as in
/// `ReplicationQuotaManager` of Kafka 4.3.
package struct ReplicationUsage: Sendable {
    /// The limit in bytes per second; nil for no limit.
    package var limit: Double?
    private let windows: QuotaWindows
    private var rate = SampledRate()

    package init(windows: QuotaWindows) {
        self.windows = windows
    }

    /// Counts replicated bytes.
    package mutating func copied(_ bytes: Int, now: Instant) {
        self.rate.add(Double(bytes), now: now, self.windows)
    }

    /// The time until the rate is down to the limit; zero if it is not higher.
    package mutating func wait(now: Instant) -> Interval {
        guard let limit = self.limit else { return .zero }
        return self.rate.waitWithoutCredit(limit: limit, now: now, self.windows)
    }
}

/// The throttled partitions of a topic on one broker: `leader.replication.throttled.replicas` or
/// `follower.replication.throttled.replicas`.
package struct ThrottledPartitions: Equatable, Sendable {
    private var hasAll = false
    private var some: Set<PartitionIndex> = []

    /// No partitions.
    package init() {}

    /// - Parameter entries: `*`, or `partition:broker` entries. Invalid entries and those of other brokers are ignored.
    package init(_ entries: [String], broker: NodeID) {
        self.hasAll = entries == ["*"]
        for entry in entries {
            let sides = entry.split(separator: ":", omittingEmptySubsequences: false)
            guard sides.count == 2, let partition = Int32(sides[0]), Int32(sides[1]) == broker.rawValue else {
                continue
            }
            self.some.insert(PartitionIndex(partition))
        }
    }

    package func contains(_ partition: PartitionIndex) -> Bool { self.hasAll || self.some.contains(partition) }
}
