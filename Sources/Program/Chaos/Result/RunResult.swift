/// The result of a run: the root of `SCENARIO-CLUSTER.json`.
///
/// All times (`at`, `from`, `to`) are in seconds since the start of the workload, and all durations are in seconds,
/// unless the name says otherwise. Lists are ordered by time.
package struct RunResult: Codable, Equatable, Sendable {
    /// Incremented when a field is removed or changes its meaning.
    package var formatVersion = 1
    /// The name of the scenario file without its extension: `rolling-kills`.
    package var scenario: String
    /// The description of the scenario in one sentence.
    package var summary: String
    /// The tested cluster.
    package var cluster: ClusterKind
    /// The name and version that the tested program reports.
    package var program: String
    /// The wall clock time of the workload's start, ISO 8601 in UTC.
    package var startedAt: String
    /// The time from the first record to the end of the final reading.
    package var seconds: Double = 0
    /// The duration of the workload without the final reading.
    package var workloadSeconds: Double = 0
    /// The reason why the scenario could not be run. The following fields are then meaningless.
    package var skipped: String?
    package var nodes: [NodeOutline] = []
    package var partitions: [PartitionOutline] = []
    package var faults: [FaultSpan] = []
    package var samples: [Sample] = []
    /// The periods longer than `PauseSpan.threshold` in which a partition acknowledged nothing.
    package var pauses: [PauseSpan] = []
    /// The recovery times of the partitions after each fault.
    package var recoveries: [Recovery] = []
    package var workload: WorkloadTotals = WorkloadTotals()
    /// The consumer group, if the workload has one.
    package var group: GroupTotals?
    /// The programs of `--client`; nil if there are none.
    package var clients: [ClientTotals]?
    package var anomalies: [AnomalyTotal] = []
    /// True if not everything could be read at the end, so that it is unknown how many records were lost. Otherwise nil.
    package var isPartlyRead: Bool?
    package var expectations: [ExpectationOutcome] = []
    /// Unplanned events, such as a node that exited or a request without a response.
    package var notes: [Note] = []

    /// Whether all expectations were met.
    package var isGood: Bool { self.expectations.allSatisfy(\.holds) }

    /// How often the samples show another leader for a partition than before.
    package var leaderChanges: Int {
        self.partitions.indices.reduce(0) { count, place in
            let leaders = self.samples.compactMap { $0.leaders.dropFirst(place).first }.filter { $0 >= 0 }
            return count + zip(leaders, leaders.dropFirst()).count { $0 != $1 }
        }
    }
}

/// The type of the tested cluster.
package enum ClusterKind: String, Codable, CaseIterable, Sendable {
    case ours
    case kafka
}

/// A node of the cluster.
package struct NodeOutline: Codable, Equatable, Sendable {
    package var id: Int
    package var zone: String
    /// `broker`, `controller` or both.
    package var roles: [String]
}

/// A partition that the workload wrote to.
package struct PartitionOutline: Codable, Hashable, Sendable {
    package var topic: String
    package var index: Int
}

/// An event with its time.
package struct Note: Codable, Equatable, Sendable {
    package var at: Double
    package var text: String
}

/// A fault with its start and end.
package struct FaultSpan: Codable, Equatable, Sendable {
    /// The name in the scenario: `kill`, `stop`, `pause`, `cut`, `one-way-cut`, `latency`, `bandwidth`, `reset`,
    /// `refuse`, `slow-disk`, `full-disk`, `failing-fsync`, `clock`.
    package var kind: String
    /// The node selector in the scenario: `leader-of-most`, `zone b`.
    package var target: String
    /// The affected nodes in ascending order.
    package var nodes: [Int]
    package var from: Double
    /// When the fault was removed: the process was started or the link was restored. Nil if this did not happen.
    package var to: Double?
    /// When the stopped nodes were serving again: they listen and the cluster knows them. Nil for other faults.
    package var servedAgain: Double?
}

/// The totals of a consumer group.
package struct GroupTotals: Codable, Equatable, Sendable {
    package var members: Int
    package var received: Int
    /// Acknowledged records that the group has not read.
    package var skipped: Int
    /// Records that the group read again after it had committed them.
    package var readAgain: Int
    package var rebalances: Int
    /// The longest time without a record of a partition, in seconds.
    package var longestPause: Double
}

/// The state of the cluster at a point in time, and the traffic since the previous sample.
package struct Sample: Codable, Equatable, Sendable {
    package var at: Double
    /// The active controller; nil if no node returned it.
    package var controller: Int?
    /// The leader of each partition in the order of `RunResult.partitions`; -1 for none. Empty if no node returned
    /// metadata.
    package var leaders: [Int] = []
    /// The number of in-sync replicas, in the same form.
    package var inSync: [Int] = []
    /// Nodes with a running process, excluding paused ones (SIGSTOP).
    package var running: [Int] = []
    /// Records acknowledged since the last sample.
    package var acknowledged: Int = 0
    /// The size of their values in bytes.
    package var acknowledgedBytes: Int = 0
    /// Records that consumers received since the last sample.
    package var received: Int = 0
}
