import Client
import Core
import Metadata
import Simulation
import TestSupport
import Testing

struct TableScenarios {
    private static let shape = ClusterShape.brokers(3).withObjectStore.withTables

    private static func topic(_ name: String, isKeyed: Bool, _ parts: [String: String]...) -> WorkloadTopic {
        var settings = TableWorkload.settings(isKeyed: isKeyed)
        for part in parts { settings.merge(part) { $1 } }
        return WorkloadTopic(
            name: name, partitionCount: 1, replicationFactor: 3, settings: settings, discipline: .idempotent)
    }

    @Test("Tables get each record although the store fails, logs are cleaned, and a leader is killed")
    func outage() throws {
        let topics = [
            Self.topic("a", isKeyed: false, WorkloadTopic.compacted),
            Self.topic("b", isKeyed: true, WorkloadTopic.expiring),
        ]
        try Scenario.run(Self.shape) { s in
            s.start { TableWorkload($0, topics: topics) }
            try s.pass(.seconds(1))
            try s.inflict(.storeDown)
            try s.pass(.seconds(1))
            try s.strike(.kill(s.leader(of: topics[0].partitions[0])))
            try s.heal()
        }
    }

    @Test("Retention and compaction in the store wait for a table that commits rarely", .enabled(if: isThorough))
    func store() throws {
        let rare = [TableConfig.lagKey: "3000"]
        let topics = [
            Self.topic("a", isKeyed: false, WorkloadTopic.tiered, WorkloadTopic.compacted, rare),
            Self.topic("b", isKeyed: false, WorkloadTopic.cloud, WorkloadTopic.expiring, rare),
        ]
        try Scenario.run(Self.shape) { s in
            s.start { TableWorkload($0, topics: topics) }
            try s.pass(.seconds(7))
        }
    }

    @Test("Brokers follow the successor of a coordinator that is cut off", .enabled(if: isThorough))
    func succession() {
        // Here the successor deletes a snapshot before a broker's poll to the former coordinator has timed out.
        let outcome = SimulationRun(SeedPlan(seed: 240_174)).run()
        #expect(outcome.violation == nil)
    }

    @Test("The files of a deleted topic go, and the next topic of its name gets a new table", .enabled(if: isThorough))
    func drop() throws {
        let topic = Self.topic(TableWorkload.droppedName, isKeyed: false)
        try Scenario.run(Self.shape.with("apus.log.stray.delete.delay.ms", "1000")) { s in
            s.start { TableWorkload($0, topics: [topic]) }
            try s.pass(.seconds(5))
        }
    }
}
