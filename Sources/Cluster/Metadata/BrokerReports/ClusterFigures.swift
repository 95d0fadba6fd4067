package import Core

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
    /// The last report, also if the broker is silent now, and the time of its round.
    package var report: BrokerReport?
    package var reportedAt: Timestamp?
    /// The totals of the last seconds, the oldest first. Empty unless the broker is reporting.
    private var samples: [BrokerTotals] = []

    /// Rates are averages over at least this many milliseconds, if the samples reach back that far.
    private static let window: Int64 = 2000
    /// Limits the samples if the broker's clock stands still.
    private static let samplesMax = 16

    package init() {}

    package var totals: BrokerTotals? { self.samples.last }

    package var rates: Rates? {
        self.span.flatMap { Rates(from: $0.first.traffic, to: $0.last.traffic, milliseconds: $0.milliseconds) }
    }

    package var requestsPerSecond: Double? {
        self.span.flatMap { Rates.rate(from: $0.first.requests, to: $0.last.requests, $0.milliseconds) }
    }

    package mutating func responded(_ totals: BrokerTotals) {
        self.status = .reporting
        // The broker has restarted, or its clock was set back.
        if let last = self.samples.last, totals.requests < last.requests || totals.time < last.time {
            self.samples = []
        }
        self.samples = self.samples.suffix(Self.samplesMax - 1) + [totals]
        while self.samples.count > 2,
            totals.time.rawValue.subtractingClamped(self.samples[1].time.rawValue) >= Self.window
        {
            self.samples.removeFirst()
        }
    }

    package mutating func failed(_ status: Status) {
        self.status = status
        self.samples = []
    }

    private var span: (first: BrokerTotals, last: BrokerTotals, milliseconds: Int64)? {
        guard let first = self.samples.first, let last = self.samples.last else { return nil }
        return (first, last, last.time.rawValue.subtractingClamped(first.time.rawValue))
    }
}

/// The last cluster report, and the current state of each registered broker. It is not filtered by ACLs.
package struct ClusterFigures: Sendable {
    package let report: ClusterReport
    package let brokers: [NodeID: BrokerFigures]

    package init(report: ClusterReport, brokers: [NodeID: BrokerFigures]) {
        var brokers = brokers
        for (id, last) in report.reports {
            brokers[id]?.report = last.report
            brokers[id]?.reportedAt = last.time
        }
        self.report = report
        self.brokers = brokers
    }

    /// When the cluster report was made.
    package var time: Timestamp { self.report.time }
    package var groups: [GroupSummary] { self.report.groups }

    package func partition(_ id: TopicIDPartition) -> PartitionReport? { self.report.partition(id) }

    package func topic(_ id: TopicID) -> TopicFigures? { self.report.topic(id) }
}
