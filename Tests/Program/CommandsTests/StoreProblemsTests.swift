import Commands
import Core
import Testing

@Suite("Store problems in /health")
struct StoreProblemsTests {
    @Test("No problem or a single one is shown as it is", arguments: [[], ["a"]] as [[String]])
    func single(all: [String]) {
        #expect(StoreProblems(all).reason == all.first)
        #expect(StoreProblems(all).facts == [])
    }

    @Test("Further problems are counted, and the first of them are listed")
    func several() {
        let problems = StoreProblems((0...30).map { "p\($0)" })
        let reason =
            "p0. Other problems: 30; 'otherReasons' has up to 20, and the broker's log has each as 'problem with the "
            + "object store'"
        let others = (1...20).map { JSONValue.string("p\($0)") }
        #expect(problems.reason == reason)
        #expect(problems.facts == [JSONValue.Member(name: "otherReasons", value: .array(others))])
    }
}
