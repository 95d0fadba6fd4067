import Core
import SimulatedStorage
import Simulation
import System
import Testing

/// A scenario cannot pass by accident.
struct ScenarioFailureTests {
    private func invariant(_ shape: ClusterShape, _ script: (Scenario) throws -> Void) -> Invariant? {
        #expect(throws: Scenario.Failure.self) { try Scenario.run(shape, script) }?.violation.invariant
    }

    @Test("The loss of an acknowledged record fails a scenario, also after its last step")
    func lostRecord() {
        let invariant = self.invariant(.combined(1)) { s in
            try s.write(2, to: s.topic("events", on: [1]))
            try s.inflict(.kill(1))
            s.node(1).disk.corrupt("/logs/events-0/00000000000000000000.log", at: 100)
        }
        #expect(invariant == .reportedLoss)
    }

    @Test("A file call on an event loop of a node fails a scenario")
    func fileCallOnLoop() {
        let invariant = self.invariant(.combined(1)) { s in
            let disk = s.node(1).disk
            s.node(1).host?.makeLoop("careless").execute { _ = Result { try disk.attributes("/logs") } }
            try s.pass(.milliseconds(10))
        }
        #expect(invariant == .noFileCallOnLoop)
    }

    @Test("A condition that never holds fails a scenario")
    func conditionNeverHolds() {
        #expect(self.invariant(.combined(1)) { try $0.wait(until: "never") { false } } == .convergence)
    }

    @Test("A fault that the fault model does not allow fails a scenario instead of being skipped")
    func forbiddenFault() {
        #expect(self.invariant(.combined(1)) { try $0.inflict(.replaceDisk(1)) } == .convergence)
    }
}
