package import Core

/// How one probe of one partition ended.
package struct ProbeResult: Hashable, Sendable {
    package enum Step: String, Sendable {
        case produce
        case fetch
        case commit
    }

    /// The last step, and the broker that it went to: the leader or the coordinator. None if there was no leader.
    package var step: Step
    package var broker: NodeID
    /// Why the probe did not complete in time; nil if it did.
    package var failure: String?
    package var milliseconds: Int64

    /// The time for all three steps, with their retries.
    package static let timeout = Interval.seconds(5)

    package init(step: Step, broker: NodeID, failure: String? = nil, milliseconds: Int64) {
        self.step = step
        self.broker = broker
        self.failure = failure
        self.milliseconds = milliseconds
    }
}

/// The probes of all partitions that one broker began at one time.
package struct ProbeRound: Hashable, Sendable {
    /// A multiple of the probe interval, so that the rounds of all zones have the same time.
    package var time: Timestamp
    /// By the index of the partition.
    package var results: [ProbeResult]

    package init(time: Timestamp, results: [ProbeResult]) {
        self.time = time
        self.results = results
    }
}

/// What the history keeps of a round.
package struct RoundSummary: Hashable, Sendable {
    /// The zone of the prober.
    package var zone: String?
    package var interval: Interval
    package var partitions: Int
    /// The indexes of the partitions whose probe failed.
    package var failed: Set<Int>
    /// The sum and the maximum of the times of the other probes.
    package var milliseconds: Int
    package var millisecondsMax: Int

    package init(_ round: ProbeRound, zone: String?, interval: Interval) {
        let times = round.results.filter { $0.failure == nil }.map { Int($0.milliseconds) }
        self.zone = zone
        self.interval = interval
        self.partitions = round.results.count
        self.failed = Set(round.results.indices.filter { round.results[$0].failure != nil })
        self.milliseconds = times.reduce(0, +)
        self.millisecondsMax = times.max() ?? 0
    }

    /// Refuses a round without partitions, and keeps its other numbers within their bounds.
    mutating func checkDecoded() -> Bool {
        guard self.partitions > 0 else { return false }
        self.interval = min(self.interval, .milliseconds(Int64(Int32.max)))
        self.failed = self.failed.filter((0..<self.partitions).contains)
        return true
    }
}
