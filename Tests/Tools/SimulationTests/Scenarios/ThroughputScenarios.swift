import Core
import Replicas
import Simulation
import Testing

struct ThroughputScenarios {
    /// Starts busy clients on all brokers.
    private func start(in s: Scenario, replicationFactor: Int) throws -> ThroughputWorkload {
        let clients = s.start { ThroughputWorkload($0, replicationFactor: replicationFactor) }
        for partition in clients.partitions { try s.leader(of: partition) }
        clients.load(1, 2, 3)
        try s.wait(until: "records flow") { clients.percents.allSatisfy { $0 >= 20 } }
        return clients
    }

    private func expectExactLedger(of clients: ThroughputWorkload, in s: Scenario) throws {
        clients.load()
        try s.wait(until: "the ledger has exactly the committed and the received bytes") { clients.isBilledExactly }
    }

    @Test("Clients get the ceiling, whether their load is on all brokers or moves to one")
    func movingLoad() throws {
        try Scenario.run(.brokers(2).withCeilings) { s in
            let clients = try self.start(in: s, replicationFactor: 1)
            try s.pass(.seconds(6))
            #expect(clients.percents.allSatisfy { (90...110).contains($0) }, "\(clients.percents)")
            clients.load(2)
            try s.pass(.seconds(8))
            #expect(clients.percents.allSatisfy { (90...110).contains($0) }, "\(clients.percents)")
        }
    }

    @Test("A broker that was idle and cannot reach the divider serves an equal share")
    func missingDivider() throws {
        try Scenario.run(.brokers(2).withCeilings) { s in
            let clients = try self.start(in: s, replicationFactor: 1)
            clients.load(1)
            try s.pass(.seconds(4))
            try s.inflict(.cut(1, 2))
            clients.load(2)
            try s.pass(.seconds(11))
            #expect(clients.percents.allSatisfy { (45...60).contains($0) }, "\(clients.percents)")
        }
    }

    @Test("A batch that times out and is repeated is billed once, and the ledger continues in the next hour")
    func repeatedBatch() throws {
        try Scenario.run(.brokers(2).withInspection.withCeilings) { s in
            let clients = try self.start(in: s, replicationFactor: 2)
            try s.inflict(.cut(1, 2))
            try s.pass(.milliseconds(1500))
            try s.heal()
            try s.inflict(.jumpClock(1, milliseconds: 3_600_000), .jumpClock(2, milliseconds: 3_600_000))
            try s.pass(.seconds(1))
            try self.expectExactLedger(of: clients, in: s)
        }
    }

    @Test("A broker that shuts down writes its last totals, and its next process adds to them")
    func orderlyRestart() throws {
        let shape = ClusterShape.brokers(2).withInspection.withCeilings.with("apus.inspection.interval.ms", "6000")
        try Scenario.run(shape) { s in
            let clients = try self.start(in: s, replicationFactor: 2)
            try self.expectExactLedger(of: clients, in: s)
            clients.load(1, 2)
            try s.pass(.milliseconds(500))
            clients.load()
            try s.pass(.milliseconds(1000))
            try s.restart(2)
            try s.wait(until: "broker 2 is in sync") {
                clients.partitions.allSatisfy { s.replica(of: $0, on: 1)?.isr.count == 2 }
            }
            try s.elect(2, for: clients.partitions[0])
            clients.load(2)
            try s.pass(.seconds(1))
            try self.expectExactLedger(of: clients, in: s)
        }
    }

    @Test(
        "The finding of a cluster at its ceiling reaches the receiver, and ends with the load although the inspector is killed"
    )
    func findingOfCeiling() throws {
        try Scenario.run(.brokers(1).withInspection.withCeilings) { s in
            let receiver = s.start(InspectionWorkload.init)
            let clients = try self.start(in: s, replicationFactor: 1)
            try s.wait(until: "the receiver hears of the ceiling") { receiver.firing.contains("throughput") }
            clients.load()
            try s.strike(.kill(1))
            try s.wait(until: "the receiver hears of the end") { !receiver.firing.contains("throughput") }
        }
    }
}
