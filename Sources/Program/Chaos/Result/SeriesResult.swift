/// The combined result of several runs of a scenario: the root of `SCENARIO-CLUSTER-series.json`.
package struct SeriesResult: Codable, Equatable, Sendable {
    package var formatVersion = 1
    package var scenario: String
    package var cluster: ClusterKind
    package var runs: [RunOutline] = []
    /// The recovery times of all partitions after all faults of all runs.
    package var recovery = Percentiles()
    /// The times until all partitions were writable again, one for each fault.
    package var recoveryOfAll = Percentiles()
}

/// The summary of one run in a series.
package struct RunOutline: Codable, Equatable, Sendable {
    /// The number of the run, starting with 1.
    package var run: Int
    package var isGood: Bool
    package var acknowledged: Int
    /// Nil if not everything could be read.
    package var lost: Int?
    package var duplicated: Int
    package var reordered: Int
    package var clientErrors: Int
    /// The longest pause of any partition.
    package var pauseMax: Double
    /// The longest time until all partitions were writable again after a fault; nil if this did not happen.
    package var recoveryMax: Double?
}
