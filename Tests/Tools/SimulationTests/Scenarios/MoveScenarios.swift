import Assembly
import Core
import Metadata
import Replicas
import Serving
import Simulation
import Testing

/// Replicas that move while disks fail, and leaders that move.
struct MoveScenarios {
    @Test(
        "A replica returns to a broker whose disk with its earlier log is offline, and stays when that disk works again"
    )
    func returnToOfflineDisk() throws {
        var shape = ClusterShape.brokers(3)
        shape.nodes[1].logDirectoryCount = 2
        try Scenario.run(shape) { s in
            // The second topic gets the second log directory.
            _ = try s.topic("first", on: [1, 2])
            let events = try s.topic("events", on: [1, 2])
            try s.write(to: events)
            try s.inflict(.tamper(2, .unreadableDirectory))
            try s.wait(until: "broker 2 serves") { s.node(2).node?.health.isServing == true }
            #expect(s.replica(of: events, on: 2) == nil)
            for replicas in [[1, 3], [1, 2]] as [[NodeID]] {
                try s.reassign(events, to: replicas)
                try s.wait(until: "the partition has moved to \(replicas)") {
                    s.node(1).node?.metadata.image.partition(events)?.replicas == replicas
                }
            }
            try s.write(2, to: events)
            // Without its leader, broker 2 can only have the records from the log that it chooses.
            try s.inflict(.kill(1))
            try s.undo(.tamper(2, .unreadableDirectory))
            try s.wait(until: "broker 2 has opened the replica") { s.replica(of: events, on: 2) != nil }
            #expect(s.replica(of: events, on: 2)?.logEndOffset == 3)
        }
    }

    @Test("The first write to a new leader does not wait for the idle fetches of its followers")
    func idleFollowers() throws {
        let shape = ClusterShape.brokers(3).with("replica.fetch.wait.max.ms", "10000")
            .with("replica.lag.time.max.ms", "30000").with("replica.socket.timeout.ms", "30000")
        try Scenario.run(shape) { s in
            try s.write(to: s.topic("idle", on: [2, 1, 3]))
            let events = try s.topic("events", on: [1, 2, 3])
            try s.pass(.seconds(1))
            try s.inflict(.slowLinks(3, .milliseconds(5)))
            try s.elect(2, for: events)
            let write = try s.beginWrite(to: events, at: s.leader(of: events))
            try s.pass(.milliseconds(300))
            #expect(write.result == .noError)
        }
    }
}
