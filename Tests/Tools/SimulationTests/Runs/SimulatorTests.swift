import Chaos
import Core
import Simulation
import TestSupport
import Testing

struct SimulatorTests {
    @Test("A seed always results in the same history", .enabled(if: isThorough), arguments: [1, 4] as [UInt64])
    func sameHistory(seed: UInt64) {
        let one = Simulator.run(seed: seed, events: 2000)
        let two = Simulator.run(seed: seed, events: 2000)
        #expect(one.traceHash == two.traceHash && one.events == two.events, "seed \(seed)")
        #expect(one.violation == nil, "seed \(seed)")
    }

    @Test(
        "Without faults there are no violations, and all acknowledged records are read",
        arguments: usuallyFirst(1, of: [2, 5, 6] as [UInt64]))
    func noFaults(seed: UInt64) {
        var options = Narrowing()
        options.steps = []
        options.events = 2000
        var plan = options.applied(to: SeedPlan(seed: seed))
        // Other workloads could use up the events before a slow producer has written anything.
        plan.writerPause = .microseconds(500)
        let outcome = SimulationRun(plan).run()
        #expect(outcome.violation == nil, "seed \(seed)")
        #expect(outcome.verdict?.isValid ?? false, "seed \(seed)")
        #expect(outcome.verdict?.sentOK ?? 0 > 0, "seed \(seed)")
    }
}
