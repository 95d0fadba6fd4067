/// The totals of the workload.
package struct WorkloadTotals: Codable, Equatable, Sendable {
    package var sent = 0
    package var acknowledged = 0
    /// Rejected records, which are certainly not stored.
    package var refused = 0
    /// Records with an unknown result.
    package var unknown = 0
    /// Records that consumers received during the workload.
    package var received = 0
    /// Records found at the end by reading every partition from the beginning.
    package var found = 0
    /// Errors that a client application receives: failed batches and failed consumers.
    package var clientErrors = 0
    /// The time from the first record of a batch until its acknowledgement, in seconds.
    package var latency = Percentiles()
}

/// What a program of `--client` has printed.
package struct ClientTotals: Codable, Equatable, Sendable {
    package var command: String
    package var partitions: Int
    /// The longest time without a line for one of them, in seconds.
    package var longestPause: Double
}

/// Percentiles of durations in seconds.
package struct Percentiles: Codable, Equatable, Sendable {
    package var count = 0
    package var p50 = 0.0
    package var p90 = 0.0
    package var p99 = 0.0
    package var max = 0.0

    package init() {}

    /// The nearest-rank percentiles of `values`; zeros if it is empty.
    package init(_ values: [Double]) {
        guard let last = values.max() else { return }
        let sorted = values.sorted()
        func rank(_ share: Double) -> Double {
            sorted[Swift.min(sorted.count - 1, Swift.max(0, Int((share * Double(sorted.count)).rounded(.up)) - 1))]
        }
        self.count = sorted.count
        self.p50 = rank(0.5)
        self.p90 = rank(0.9)
        self.p99 = rank(0.99)
        self.max = last
    }
}

/// The number of anomalies of a class in the client history.
package struct AnomalyTotal: Codable, Equatable, Sendable {
    /// The anomaly class: `lost-write`, `duplicate`, `nonmonotonic-poll`.
    package var name: String
    package var count: Int
    /// Descriptions of the first few anomalies.
    package var examples: [String] = []
}

/// An expectation of the scenario and its result.
package struct ExpectationOutcome: Codable, Equatable, Sendable {
    /// The key in the scenario: `pause-max`, `lost`.
    package var name: String
    /// The expected value as in the scenario: `< 2 s`, `0`.
    package var expected: String
    /// The measured value in the same unit.
    package var actual: String
    package var holds: Bool

    package init(name: String, expected: String, actual: String, holds: Bool) {
        self.name = name
        self.expected = expected
        self.actual = actual
        self.holds = holds
    }

    /// The expectation of every run that all faults of its scenario were injected.
    package init(injected: Int, of planned: Int) {
        self.init(
            name: "faults", expected: "all injected", actual: "\(injected) of \(planned)", holds: injected == planned)
    }
}
