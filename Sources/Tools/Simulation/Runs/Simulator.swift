package import Chaos
package import Core

/// Runs simulations for `apus-simulate` and for tests.
package enum Simulator {
    /// Runs the simulation of a seed.
    ///
    /// - Parameters:
    ///   - events: the number of events before all faults end.
    ///   - options: what to remove from the scenario.
    ///   - sink: called with every entry of the trace as a line of text.
    package static func run(
        seed: UInt64, events: UInt64 = SeedPlan.eventsDefault, options: Narrowing = Narrowing(),
        sink: ((String) -> Void)? = nil
    ) -> Outcome {
        if RecoveryRun.isChosen(seed) { return RecoveryRun(seed: seed, sink: sink).run() }
        return SimulationRun(options.applied(to: SeedPlan(seed: seed, events: events)), sink: sink).run()
    }

    /// The names of the workloads of a seed.
    package static func workloads(seed: UInt64) -> Set<String> {
        if RecoveryRun.isChosen(seed) { return [RecoveryRun.name] }
        let run = SimulationRun(SeedPlan(seed: seed))
        defer { run.close() }
        return run.workloadNames
    }

    /// The number of fault steps of a seed within the given time.
    package static func stepCount(seed: UInt64, within time: Interval) -> Int {
        SeedPlan(seed: seed).plan.steps.prefix { $0.time <= time }.count
    }

    /// Shrinks the failure of a seed.
    ///
    /// - Returns: the narrowing and its result; nil if the seed does not fail.
    package static func shrink(
        seed: UInt64, options: Narrowing = Narrowing(), budget: Int = 60
    ) -> (narrowing: Narrowing, outcome: Outcome)? {
        let first = self.run(seed: seed, options: options)
        guard let violation = first.violation else { return nil }
        var start = options
        start.events = first.faultyEvents
        var shrinker = Shrinker(
            seed: seed, invariant: violation.invariant.rawValue, narrowing: start,
            stepCount: self.stepCount(seed: seed, within: first.virtualTime), budget: budget
        ) { narrowing in
            let outcome = self.run(seed: seed, options: narrowing)
            return outcome.violation.map { ($0.invariant.rawValue, outcome.faultyEvents) }
        }
        let narrowing = shrinker.shrink()
        return (narrowing, self.run(seed: seed, options: narrowing))
    }
}

/// The result of a simulation.
package struct Outcome: Sendable {
    package var seed: UInt64
    /// The first violation; nil if there is none.
    package var violation: Violation?
    /// The phase in which the simulation ended.
    package var phase: Phase
    package var events: UInt64
    /// The number of events before all faults ended.
    package var faultyEvents: UInt64 = 0
    package var virtualTime: Interval
    /// The hash of the trace. It is the same for the same seed on every machine.
    package var traceHash: UInt64
    /// The last entries of the trace, the oldest first.
    package var lastEvents: [String]
    /// The number of faults of each kind.
    package var faults: [String: Int] = [:]
    /// The number of batches that consumers have fetched from followers.
    package var nearbyReads = 0
    /// The result of checking the history; nil if the simulation ended earlier.
    package var verdict: HistoryVerdict?
    /// Empty if the simulation ended before its history was checked.
    package var sight = SightTable()

    package enum Phase: String, Hashable, Sendable {
        case starting
        case faulty
        case healing
        case reading
        case judging
    }
}
