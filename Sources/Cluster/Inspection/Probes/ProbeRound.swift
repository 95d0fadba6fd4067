package import ApusCore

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
}

extension RoundSummary: StoredValue {
    package var json: JSONValue {
        .object([
            "zone": Stored.text(self.zone), "interval": .integer(self.interval.milliseconds),
            "partitions": Stored.count(self.partitions), "failed": .array(self.failed.sorted().map(Stored.count)),
            "ms": Stored.count(self.milliseconds), "max": Stored.count(self.millisecondsMax),
        ])
    }

    package init?(json: JSONValue) {
        guard let interval = json.count("interval"), let partitions = json.count("partitions"), partitions > 0 else {
            return nil
        }
        self.zone = json.text("zone")
        self.interval = .milliseconds(Int64(interval))
        self.partitions = partitions
        self.failed = Set(
            (json["failed"]?.array ?? []).compactMap { $0.integer.map { Int($0) } }.filter((0..<partitions).contains))
        self.milliseconds = json.count("ms") ?? 0
        self.millisecondsMax = json.count("max") ?? 0
    }
}
