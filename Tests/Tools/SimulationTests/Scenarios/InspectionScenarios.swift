import Core
import Simulation
import TestSupport
import Testing

struct InspectionScenarios {
    private static let combined = ClusterShape.combined(3).withInspection.with("apus.inspection.interval.ms", "5000")
    private static let separate = ClusterShape.brokers(3).withInspection.with("apus.inspection.interval.ms", "5000")

    /// Values for a test's two flags.
    private static let conditions = usuallyFirst(1, of: [(true, false), (false, true), (false, false), (true, true)])

    /// Inflicts faults for a minute and ends them one by one. Returns all that the receiver hears until they have healed.
    private func alarms(_ s: Scenario, _ faults: [Fault]) throws -> [String] {
        let receiver = s.start { InspectionWorkload($0, hasGroup: false, isStrict: true) }
        try s.wait(until: "the receiver hears of a problem") { receiver.firing.contains("compaction") }
        for fault in faults { try s.inflict(fault) }
        try s.pass(.seconds(55))
        for fault in faults {
            try s.undo(fault)
            try s.pass(.seconds(2))
        }
        try s.pass(.seconds(30))
        try s.wait(until: "all findings have ended") { receiver.firing.isSubset(of: ["compaction"]) }
        return receiver.alarms
    }

    @Test("The loss of one node is one finding about it, also while it heals", arguments: Self.conditions)
    func oneNode(isInspector: Bool, isPaused: Bool) throws {
        try Scenario.run(Self.combined) { s in
            let inspector = try s.leader(of: TopicPartition(topic: "__apus_management", partition: 0))
            let node = try #require(Self.combined.brokers.first { ($0.id == inspector) == isInspector }?.id)
            let alarms = try self.alarms(s, [isPaused ? .pause(node) : .kill(node)])
            #expect(alarms == ["broker: broker \(node)"])
        }
    }

    @Test(
        "The loss of two of three nodes is one call for help, also while it heals", .enabled(if: isThorough),
        arguments: Self.conditions)
    func twoNodes(keepsInspector: Bool, hasOwnController: Bool) throws {
        let shape = hasOwnController ? Self.separate : Self.combined
        try Scenario.run(shape) { s in
            let inspector = try s.leader(of: TopicPartition(topic: "__apus_management", partition: 0))
            let survivor = shape.brokers.first { ($0.id == inspector) == keepsInspector }?.id
            let faults = shape.brokers.filter { $0.id != survivor }.map { Fault.kill($0.id) }
            let alarms = try self.alarms(s, faults)
            #expect(alarms == ["inspection: cluster"])
        }
    }

    @Test("The loss of the only controller is one finding about the quorum", .enabled(if: isThorough))
    func controller() throws {
        try Scenario.run(Self.separate) { s in
            let alarms = try self.alarms(s, [.kill(ClusterShape.controller)])
            #expect(alarms == ["quorum: cluster"])
        }
    }

    @Test("A cluster that cannot commit calls for help, and ends the call although its brokers are killed")
    func callForHelp() throws {
        try Scenario.run(.brokers(2).withInspection) { s in
            let receiver = s.start { InspectionWorkload($0, hasGroup: false, isStrict: true) }
            try s.wait(until: "the receiver hears of a problem") { receiver.firing.contains("compaction") }
            try s.inflict(.kill(ClusterShape.controller), .cut(1, 2))
            try s.wait(until: "the receiver hears a call for help") { receiver.firing.contains("inspection") }
            try s.inflict(.kill(1), .kill(2))
            try s.heal()
            try s.wait(until: "the receiver hears of its end") { !receiver.firing.contains("inspection") }
        }
    }
}
