import Core
import Messages
import Testing

@testable import Assembly
@testable import Broker
@testable import ControllerNode

@Suite struct IdleNodeTests {
    @Test("No-op records wake neither the loops of coordinators nor the loop for large requests")
    func noOpRecords() throws {
        let test = try TestNode(
            seed: 1, properties: ["offsets.topic.num.partitions": "2", "offsets.topic.replication.factor": "1"])
        try test.start()
        #expect(test.runUntilServing())
        let groups = try #require(test.node?.parts.broker?.coordinators.groups)
        var question = FindCoordinatorRequest()
        question.coordinatorKeys = ["reports"]
        _ = try test.ask(question)
        #expect(test.machine.run { groups.activePartitions.count == 2 })
        _ = test.machine.run(for: .seconds(40)) { false }

        let firstTurn = test.machine.turns.count
        let start = try #require(test.node?.quorum.logEndOffset)
        _ = test.machine.run(for: .seconds(10)) { false }
        let end = try #require(test.node?.quorum.logEndOffset)
        #expect(end.rawValue - start.rawValue >= 19)
        for loop in [" data-0", " data-1", " large"] {
            let turnCount = test.machine.turns[firstTurn...].count { $0.hasSuffix(loop) }
            #expect(turnCount < 15, "turns of\(loop)")
        }
        test.kill()
    }
}
