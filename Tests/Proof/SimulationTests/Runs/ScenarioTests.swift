import Configuration
import Simulation
import TestSupport
import Testing

struct ScenarioTests {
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
