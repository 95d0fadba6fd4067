import Chaos
import Testing

@Suite("Scenarios that add and remove brokers")
struct ScalingScenarioTests {
    private static func read(_ fault: String) throws(ScenarioError) -> Scenario {
        try ScenarioReader.read(
            "summary: x\ncluster: { spares: 2 }\nfaults:\n  - { at: 1 s, \(fault) }\nexpect: { lost: 0 }",
            file: "x.yaml")
    }

    @Test("have spare brokers after the other nodes")
    func spares() throws {
        let scenario = try Self.read("join: node 3 and node 4")
        #expect(scenario.cluster.brokers.map(\.id) == [0, 1, 2])
        #expect(scenario.cluster.nodes.filter(\.isSpare).map(\.zone) == ["a", "b"])
        #expect(scenario.faults.map(\.kind) == [.join])
    }

    @Test(
        "name the brokers, and keep the controllers",
        arguments: ["join: node 2", "join: all", "decommission: node 0", "decommission: leader-of-most"])
    func targets(fault: String) {
        #expect(throws: ScenarioError(.invalidValue, file: "x.yaml", line: 4, "")) { try Self.read(fault) }
    }
}
