import Assembly
import Client
import Core
import Metadata
import Simulation
import TableService
import Tables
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
    func succession() throws {
        // The successor deletes files before a poll of the former coordinator times out, which takes five seconds.
        let shape = Self.shape.with("broker.session.timeout.ms", "600").with("broker.heartbeat.interval.ms", "150")
            .with("apus.table.delete.delay.ms", "1000")
        // The workload never freezes the table of a compacted topic.
        let topic = Self.topic("a", isKeyed: false, WorkloadTopic.compacted)
        let commits = TopicPartition(topic: InternalTopic.tables, partition: 0)
        let brokers: [NodeID] = [1, 2, 3]
        try Scenario.run(shape) { s in
            func generation(on broker: NodeID) -> Int64 {
                s.node(broker).node?.tables?.summaries.values.first?.metadata.generation ?? -1
            }
            s.start { TableWorkload($0, topics: [topic]) }
            try s.wait(until: "all brokers serve the table") { brokers.allSatisfy { generation(on: $0) >= 0 } }
            try s.pass(.seconds(1))
            let former = try s.leader(of: commits)
            try s.inflict(.cutFromNodes(former))
            try s.wait(until: "a successor is elected") {
                s.committedMetadata.partition(commits).map { $0.hasLeader && $0.leader != former } == true
            }
            // A round may wait 30 seconds for the former coordinator. A change of the table's config cancels it.
            try s.configure(topic.partitions[0], [TableConfig.lagKey: "100"])
            try s.pass(.milliseconds(3500))
            for broker in brokers where broker != former { #expect(generation(on: broker) > generation(on: former)) }
            try s.heal()
        }
    }

    @Test("Readers keep a table during its rebuilds, although the coordinator is killed")
    func rebuild() throws {
        var topics = [Self.topic("a", isKeyed: false), Self.topic("b", isKeyed: true)]
        for index in topics.indices { topics[index].partitionCount = 3 }
        let brokers: [NodeID] = [1, 2, 3]
        try Scenario.run(Self.shape) { s in
            s.start { [topics] in TableWorkload($0, topics: topics) }
            try s.pass(.seconds(1))
            try s.wait(until: "a table is being rebuilt") {
                let services: [TableService] = brokers.compactMap { s.node($0).node?.tables }
                return services.contains { service in service.summaries.values.contains { $0.rebuiltKey != nil } }
            }
            try s.strike(.kill(s.leader(of: TopicPartition(topic: InternalTopic.tables, partition: 0))))
            try s.heal()
            try s.pass(.seconds(4))
        }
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
