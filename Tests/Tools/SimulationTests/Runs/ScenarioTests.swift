import Configuration
import Core
import Simulation
import TestSupport
import Testing

struct ScenarioTests {
    @Test("No other draw takes a feature from a seed that has them together")
    func together() {
        for seed in stride(from: UInt64(250), through: scaled(1000, thorough: 25_000), by: 250) {
            let plan = SeedPlan(seed: seed)
            let features = [
                plan.isTogether, plan.shape.isSecured, plan.hasSchemas, plan.inspects, plan.appliesFiles,
                plan.shareMembers > 0, plan.transactionalClients > 0, !plan.groupMembers.isEmpty,
                plan.topics.contains { $0.settings["apus.storage"] == "cloud" },
                plan.topics.contains { $0.settings["remote.storage.enable"] == "true" },
            ]
            #expect(!features.contains(false), "seed \(seed)")
            #expect(plan.topics.allSatisfy { $0.settings["apus.table"] == "append" }, "seed \(seed)")
            let halves: [Bool] = [plan.failsBack, plan.hasDeadLetters, !plan.isMirrored, !plan.hasCeilings]
            #expect(Set(halves) == [seed.isMultiple(of: 500)], "seed \(seed)")
            let operators = [plan.adminPause, plan.accessPause, plan.balancerPause, plan.switchPause]
            #expect(!operators.contains(nil), "seed \(seed)")
        }
    }

    @Test("No seed has a configuration that a node warns of")
    func noWarnings() throws {
        for seed in UInt64(1)...scaled(4, thorough: 60) {
            let scenario = SeedPlan(seed: seed)
            let world = World(seed: seed)
            defer { withExtendedLifetime(world) {} }
            let cluster = SimulatedCluster(scenario.shape, in: world)
            for node in cluster.nodes {
                #expect(try node.configuration().warnings == [], "seed \(seed)")
            }
            for step in scenario.plan.steps {
                guard case .reconfigure(let id, let key, let value) = step.fault else { continue }
                let node = cluster.node(id)
                node.overrides = [key: value]
                #expect(try node.configuration().warnings == [], "seed \(seed)")
            }
            cluster.close()
        }
    }
}
