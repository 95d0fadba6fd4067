import Core
import Simulation
import TestSupport
import Testing

/// The invariants `true-findings` and `true-lag` judge all that the receiver hears in these scenarios.
struct TrueFindingScenarios {
    private static let shape = ClusterShape.brokers(3).withInspection.with("apus.inspection.interval.ms", "2000")
    private static let management = TopicPartition(topic: "__apus_management", partition: 0)

    private func receiver(_ s: Scenario) throws -> InspectionWorkload {
        let receiver = s.start { InspectionWorkload($0, hasGroup: false, isStrict: true) }
        try s.wait(until: "the receiver hears of a problem") { receiver.firing.contains("compaction") }
        return receiver
    }

    @Test("Rules tell the true lag of a group that moves between topics, whatever the timestamps are")
    func movingGroup() throws {
        try Scenario.run(.brokers(1).withInspection) { s in
            let receiver = s.start { InspectionWorkload($0, hasGroup: true, isStrict: true) }
            for count in 1...4 { try s.wait(until: "the group moves") { receiver.moves == count } }
        }
    }

    @Test(
        "An inspector with a wrong clock does not blame another broker alone", arguments: usuallyFirst(1, of: [2, 3]))
    func wrongClock(brokers: Int32) throws {
        try Scenario.run(.brokers(brokers).withInspection) { s in
            let receiver = try self.receiver(s)
            try s.inflict(.jumpClock(s.leader(of: Self.management), milliseconds: 5000))
            try s.wait(until: "the receiver hears of a clock") { receiver.firing.contains("clock") }
        }
    }

    @Test(
        "Findings lead to the node with the fault, also while it heals", .enabled(if: isThorough), arguments: 0..<6,
        [false, true])
    func oneFault(index: Int, isInspector: Bool) throws {
        try Scenario.run(Self.shape) { s in
            _ = try self.receiver(s)
            let inspector = try s.leader(of: Self.management)
            let node = try #require(Self.shape.brokers.first { ($0.id == inspector) == isInspector }?.id)
            let others = Self.shape.brokers.map(\.id).filter { $0 != node }
            let faults: [Fault] = [
                .shutDown(node), .deafen(node), .silence(node), .slowLinks(node, .milliseconds(700)),
                .cut(node, others[0]), .cut(node, ClusterShape.controller),
            ]
            try s.inflict(faults[index])
            try s.pass(.seconds(50))
            try s.heal()
            try s.pass(.seconds(25))
        }
    }
}
