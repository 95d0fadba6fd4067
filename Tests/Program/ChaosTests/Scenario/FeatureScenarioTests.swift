import Chaos
import Core
import Testing

@Suite("Scenarios with mirrors, schemas, share groups and an operator")
struct FeatureScenarioTests {
    private static func read(_ lines: String...) throws(ScenarioError) -> Scenario {
        try ScenarioReader.read((["summary: x"] + lines).joined(separator: "\n"), file: "x.yaml")
    }

    @Test("give the cluster a store if one topic needs it")
    func store() throws {
        let scenario = try Self.read("topics: [{ name: a }, { name: b, storage: cloud }]", "expect: { lost: 0 }")
        #expect(scenario.topics.map(\.storage) == [nil, .cloud])
        #expect(scenario.cluster.hasStore)
        #expect(try !Self.read("topics: [{ name: a, storage: local }]", "expect: { lost: 0 }").cluster.hasStore)
    }

    @Test(
        "refuse what could not be checked or done",
        arguments: [
            "expect: { share-skipped: 0 }", "expect: { schemas-lost: 0 }",
            "workload: { drill: true }\nexpect: { lost: 0 }",
            "topics: [{ name: a, mirrored: true, schema: true }]\nexpect: { lost: 0 }",
            "faults: [{ at: 1 s, operator: 1 s }]\nexpect: { lost: 0 }",
            "topics: [{ name: passing }]\nfaults: [{ at: 1 s, operator: 1 s, for: 1 s }]\nexpect: { lost: 0 }",
            "cluster: { zones: [--help] }\nfaults: [{ at: 1 s, operator: 1 s, for: 1 s }]\nexpect: { lost: 0 }",
        ])
    func conflicts(text: String) {
        #expect(#expect(throws: ScenarioError.self) { try Self.read(text) }?.code == .conflict)
    }

    private static func commands(of scenario: Scenario) -> Set<String> {
        var random = SeededRandom(seed: 1)
        return Set((0..<200).flatMap { _ in OperatorCommands(scenario).changes(using: &random) }.map(\.command))
    }

    @Test("have an operator who empties only brokers that their zone can spare")
    func decommissions() throws {
        func decommissions(nodes: Int) throws -> [String] {
            let scenario = try Self.read("cluster: { nodes: \(nodes) }", "expect: { lost: 0 }")
            return Self.commands(of: scenario).filter { $0.hasPrefix("brokers") }.sorted()
        }
        #expect(try decommissions(nodes: 3) == [])
        #expect(try decommissions(nodes: 4) == [0, 3].map { "brokers decommission \($0) --no-wait" })
    }

    @Test("have an operator who switches the tiering of local topics only")
    func switches() throws {
        let scenario = try Self.read(
            "topics: [{ name: a }, { name: b, storage: tiered }, { name: c, mirrored: true }]", "expect: { lost: 0 }")
        #expect(
            Self.commands(of: scenario).filter { $0.hasPrefix("configs") }
                == ["configs set --topic a remote.storage.enable=true segment.ms=500"])
    }
}
