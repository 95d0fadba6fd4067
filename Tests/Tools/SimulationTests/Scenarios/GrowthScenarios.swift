import Core
import Metadata
import Replicas
import Simulation
import Testing

/// A cluster that grows from one broker to three, with the default replication.
struct GrowthScenarios {
    private static var shape: ClusterShape {
        var shape = ClusterShape.brokers(3)
        shape.namesReplication = false
        return shape
    }

    private static func minimum(_ s: Scenario) -> String? {
        s.committedMetadata.dynamicValue(topic: "events", key: DefaultReplication.minimumKey)
    }

    @Test(
        "A topic gains two replicas and a minimum of 2 although the controller restarts, and outlives its first broker")
    func growth() throws {
        try Scenario.run(Self.shape, times: 3) { s in
            try s.decommission([2, 3])
            let events = try s.topic("events", on: [])
            try s.write(3, to: events)
            #expect(s.committedMetadata.partition(events)?.replicas == [1] && Self.minimum(s) == "1")
            try s.decommission([])
            try s.wait(until: "a replica is added") { s.committedMetadata.partition(events)?.replicas.count == 2 }
            try s.strike(.kill(ClusterShape.controller))
            try s.write(to: events)
            try s.wait(until: "the minimum rises") { Self.minimum(s) == "2" }
            #expect(s.committedMetadata.partition(events)?.isr.sorted() == [1, 2, 3])
            try s.inflict(.kill(1))
            try s.write(to: events)
        }
    }

    @Test("A topic with min.insync.replicas=2 takes writes while its second replica is copied at the balancer's rate")
    func writesWhileGrowing() throws {
        try Scenario.run(Self.shape.with("apus.balancer.bytes.per.second", "20").with("replica.fetch.max.bytes", "100"))
        { s in
            try s.decommission([2, 3])
            let events = try s.topic("events", on: [], [DefaultReplication.minimumKey: "2"])
            try s.write(6, to: events)
            // No broker is decommissioned any more, so only growth is throttled.
            try s.decommission([])
            try s.wait(until: "a replica is added") { s.committedMetadata.partition(events)?.replicas.count == 2 }
            try s.pass(.seconds(2))
            #expect(try s.result(of: s.beginWrite(to: events, at: 1)) == .noError)
            #expect(s.committedMetadata.partition(events)?.isr == [1])
            try s.wait(until: "the replica is in sync") { s.committedMetadata.partition(events)?.isr.count == 2 }
        }
    }
}
