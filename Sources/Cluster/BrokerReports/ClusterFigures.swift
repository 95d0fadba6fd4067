package import ApusCore

/// What is known about one broker.
package struct BrokerFigures: Sendable {
    package enum Status: Hashable, Sendable {
        case reporting
        /// It did not respond to the last call, for this reason.
        case silent(String)
        /// It is a broker of Apache Kafka.
        case notInspected
    }

    package private(set) var status = Status.silent("the broker has not responded yet")
    /// Its wall clock minus ours, in milliseconds. The error is at most half of the call's duration.
    package private(set) var clockOffset: Int64?
    /// The last report, also if the broker is silent now, and the time of its round.
    package var report: BrokerReport?
    package var reportedAt: Timestamp?
    /// The pulses of the last seconds, the oldest first. Empty unless the broker is reporting.
    private var pulses: [BrokerPulse] = []

    /// Rates are averages over at least this many milliseconds, if the pulses reach back that far.
    private static let window: Int64 = 2000
    /// Limits the pulses if the broker's clock stands still.
    private static let pulsesMax = 16

    package init() {}

    package var pulse: BrokerPulse? { self.pulses.last }

    package var rates: Rates? {
        self.span.flatMap { Rates(from: $0.first.traffic, to: $0.last.traffic, milliseconds: $0.milliseconds) }
    }

    package var requestsPerSecond: Double? {
        self.span.flatMap { Rates.rate(from: $0.first.requests, to: $0.last.requests, $0.milliseconds) }
    }

    /// - Parameter time: the middle of the call, by our clock.
    package mutating func responded(_ pulse: BrokerPulse, at time: Timestamp) {
        self.status = .reporting
        self.clockOffset = pulse.time.rawValue.subtractingClamped(time.rawValue)
        // The broker has restarted, or its clock was set back.
        if let last = self.pulses.last, pulse.requests < last.requests || pulse.time < last.time { self.pulses = [] }
        self.pulses = self.pulses.suffix(Self.pulsesMax - 1) + [pulse]
        while self.pulses.count > 2, pulse.time.rawValue.subtractingClamped(self.pulses[1].time.rawValue) >= Self.window
        {
            self.pulses.removeFirst()
        }
    }

    package mutating func failed(_ status: Status) {
        self.status = status
        self.clockOffset = nil
        self.pulses = []
    }

    private var span: (first: BrokerPulse, last: BrokerPulse, milliseconds: Int64)? {
        guard let first = self.pulses.first, let last = self.pulses.last else { return nil }
        return (first, last, last.time.rawValue.subtractingClamped(first.time.rawValue))
    }
}

/// The last survey, and the current state of each registered broker. It is not filtered by ACLs.
package struct ClusterFigures: Sendable {
    package let survey: Survey
    package let brokers: [NodeID: BrokerFigures]

    package init(survey: Survey, brokers: [NodeID: BrokerFigures]) {
        var brokers = brokers
        for (id, last) in survey.reports {
            brokers[id]?.report = last.report
            brokers[id]?.reportedAt = last.time
        }
        self.survey = survey
        self.brokers = brokers
    }

    /// When the survey was made.
    package var time: Timestamp { self.survey.time }
    package var groups: [GroupSummary] { self.survey.groups }

    package func partition(_ id: TopicIDPartition) -> PartitionReport? { self.survey.partition(id) }

    package func topic(_ id: TopicID) -> TopicFigures? { self.survey.topic(id) }
}
