import Assembly
import Core
import Metadata
import Replicas
import Simulation
import TestSupport
import Testing

struct FailbackScenarios {
    private static let shape = ClusterShape.brokers(3).withFailback
    private static let partition = TopicPartition(topic: "drill-a", partition: 0)

    /// Returns after the failover, when broker 3 has committed records that the standby lacks. The operator is held.
    private func split(_ s: Scenario, then turns: [FailbackWorkload.Turn] = []) throws -> FailbackWorkload {
        let drill = s.start { FailbackWorkload($0, script: [.failoverAndFailback] + turns) }
        try s.wait(until: "the standby has taken over") { drill.isSplit }
        drill.isHeld = true
        func end() -> Int64 { s.replica(of: Self.partition, on: 3)?.highWatermark.rawValue ?? 0 }
        let wanted = end() + 5
        try s.wait(until: "the old site has records of its own") { end() >= wanted }
        return drill
    }

    private func waitForCut(_ s: Scenario) throws {
        try s.wait(until: "a cut is ordered") {
            s.committedMetadata.mirrorTopic(named: Self.partition.topic)?.cuts.isEmpty == false
        }
    }

    @Test("A replica that misses a whole failback drops its tail when it returns, and the sites can be reversed")
    func offlineReplica() throws {
        try Scenario.run(Self.shape, times: isThorough ? 4 : 1, hasTasks: true) { s in
            let drill = try self.split(s, then: [.reversal])
            try s.inflict(.kill(3))
            drill.isHeld = false
            try self.waitForCut(s)
            try s.wait(until: "the failback is done") { drill.turnCount == 1 }
            try s.undo(.kill(3))
            try s.wait(until: "the reversal is done") { drill.turnCount == 2 }
            #expect(!drill.blindSpots.contains(.turnedRecords))
        }
    }

    /// The second reversal replaces the link that has ordered the cut.
    @Test("The unclean election of a replica that has missed a cut does not bring its tail back", arguments: [0, 2])
    func electedAfterMissedCut(reversals: Int) throws {
        try Scenario.run(Self.shape, hasTasks: true) { s in
            let drill = try self.split(s, then: Array(repeating: FailbackWorkload.Turn.reversal, count: reversals))
            let tailEnd: Offset = s.replica(of: Self.partition, on: 3)?.highWatermark ?? 0
            try s.inflict(.kill(3))
            drill.isHeld = false
            try self.waitForCut(s)
            let cuts: [LogCut] = s.committedMetadata.mirrorTopic(named: Self.partition.topic)?.cuts ?? []
            let cutOffset: Offset = cuts.first(where: { $0.partition == Self.partition.partition })?.offset ?? tailEnd
            try #require(cutOffset < tailEnd)
            for turn in 1...(reversals + 1) { try s.wait(until: "turn \(turn) is done") { drill.turnCount == turn } }

            // Without a leader, broker 3 cannot find the divergence by a fetch.
            try s.inflict(.kill(1), .kill(2))
            try s.wait(forISR: [], of: Self.partition)
            try s.undo(.kill(3))
            try s.wait(until: "broker 3 serves") { s.node(3).node?.health.isServing == true }
            try s.electUncleanly(Self.partition)
            try s.wait(forISR: [3], of: Self.partition)
            let electedEnd: Offset? = s.lossReports(of: Self.partition).first?.endOffset
            #expect(electedEnd == cutOffset)
            try s.heal()
            try s.wait(forISR: [1, 2, 3], of: Self.partition)
        }
    }

    @Test("A failback goes on after a power loss of the whole site during its cut")
    func powerLoss() throws {
        let shape = Self.shape.with("log.flush.interval.messages", "1")
        try Scenario.run(shape, times: isThorough ? 4 : 1, hasTasks: true) { s in
            let drill = try self.split(s)
            drill.isHeld = false
            try self.waitForCut(s)
            try s.strike(.losePowerEverywhere)
            try s.wait(until: "the failback is done") { drill.turnCount == 1 }
            #expect(!drill.blindSpots.contains(.turnedRecords))
        }
    }
}
