import Coordination
import Core
import Messages
import Metadata
import Synchronization
import Testing

@testable import Assembly
@testable import Broker

/// Requests with several parts for a coordinator.
@Suite struct CommandOrderTests {
    private final class Journal: Sendable {
        let names = Mutex<[String]>([])

        func command(_ name: String) -> CoordinatorShard<GroupCoordinator>.Command {
            { _, call, _ in
                self.names.withLock { $0.append(name) }
                return .answer([.answer(call, .resolvePatterns)])
            }
        }
    }

    @Test("A later commit of a group waits for all parts of an earlier one, and other groups are served in between")
    func order() throws {
        let test = try TestNode(
            seed: 1, properties: ["offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"])
        try test.start()
        #expect(test.runUntilServing())
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = ["g"]
        let groups = try #require(test.node?.parts.broker?.coordinators.groups)
        for _ in 0..<100 where groups[0]?.isActive != true {
            _ = try test.ask(question)
            _ = test.machine.run(for: .milliseconds(100)) { false }
        }
        let (journal, answers) = (Journal(), Journal())
        func run(_ names: [String], for group: String) {
            groups.run(0, names.map(journal.command), inLineFor: group) { index, _ in
                answers.names.withLock { $0.append(names[index]) }
            }
        }
        run(["g1", "g2", "g3"], for: "g")
        run(["g4"], for: "g")
        run(["h1"], for: "h")
        run(["g5", "g6"], for: "g")
        #expect(test.machine.run { answers.names.withLock { $0.count == 7 } })
        #expect(journal.names.withLock { $0 } == ["g1", "h1", "g2", "g3", "g4", "g5", "g6"])
        // The line has ended.
        run(["g7"], for: "g")
        #expect(test.machine.run { answers.names.withLock { $0.count == 8 } })
        test.kill()
    }
}
