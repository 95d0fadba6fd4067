import Core

/// What has really happened to the nodes of a run, as the judge of its findings needs it.
struct RunTruth {
    private var log = DisturbanceLog()

    /// A sample may show a state later than a finding does.
    private static let sampleDelay = Interval.seconds(5)

    /// Notes the processes that have ended, and what the last sample shows.
    mutating func observe(_ cluster: RunningCluster, now: Instant) {
        let time = now + (.zero - Self.sampleDelay)
        self.log.observe(.stopped, on: Self.ids(cluster.nodes.filter { !cluster.processes.isAlive($0) }), at: time)
        guard let view = cluster.view else { return }
        let brokers = cluster.nodes.filter(cluster.isBroker)
        self.log.observe(.fenced, on: Self.ids(brokers.filter { !view.brokers.contains($0) }), at: time)
        self.log.observe(.outOfSync, on: Self.ids(brokers.filter { !view.isInSync($0) }), at: time)
    }

    /// Adds the expectation `false-findings` and a note for each of them. The faults are already set.
    func judge(_ findings: FindingsRecord, of scenario: Scenario, start: Instant, _ result: inout RunResult) {
        func instant(_ seconds: Double) -> Instant { start + Interval(nanoseconds: Int64(seconds * 1e9)) }
        var log = self.log
        for span in result.faults {
            // The steps of `roll` have spans but no plans.
            let fault = scenario.faults.first { $0.kind.word == span.kind }?.kind ?? .stop
            guard let kind = fault.disturbance else { continue }
            log.begin(kind, on: Self.ids(span.nodes), at: instant(span.from), until: span.to.map(instant))
        }
        let judge = FindingJudge(
            nodes: Self.ids(scenario.cluster.nodes.map(\.id)), voters: Self.ids(scenario.cluster.controllers.map(\.id)),
            tolerance: .sharedHost)
        let objections = findings.objections(of: judge, after: log)
        result.notes += objections.map { Note(at: ($0.time - start).seconds, text: $0.text) }
        result.expectations.append(
            ExpectationOutcome(
                name: "false-findings", expected: "0", actual: "\(objections.count)", holds: objections.isEmpty))
    }

    private static func ids(_ nodes: [Int]) -> [NodeID] { nodes.map { NodeID(Int32($0)) } }
}

extension FaultPlan.Kind {
    /// Nil if it explains no finding about a node.
    fileprivate var disturbance: Disturbance.Kind? {
        switch self {
        case .kill, .powerCut, .stop, .roll, .replaceVoter, .join, .decommission: .stopped
        case .pause, .cut, .slowLink, .reset, .refuse, .slowDisk, .hungDisk, .storm: .impaired
        case .fullDisk: .fullDisk
        case .failingSync: .failingDisk
        case .slowStore, .storeDown: .store
        case .clock: .wrongClock
        case .randomOperator: nil
        }
    }
}
