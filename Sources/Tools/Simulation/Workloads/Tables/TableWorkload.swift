import Core
import Metadata

/// Topics with Iceberg tables: their producers, an operator who freezes, repartitions, rebuilds and drops them, and a
/// reader of each. It is quiet when the tables have all records and no unused files.
package final class TableWorkload: Workload {
    package let name = "tables"
    private let context: WorkloadContext
    private let topics: [WorkloadTopic]
    private let making: TopicMaking
    private let writers: [TableWriter]
    private let requests: RandomRequests
    private let checks: [TableCheck]

    package static let droppedName = "lake-dropped"
    private static let partitionings = ["none", "_kafka_partition", "bucket(2, _kafka_key)"]

    /// - Parameters:
    ///   - topics: it creates them, and is their only client. It deletes one named `droppedName`, and creates it again.
    ///   - others: topics with tables that other workloads write.
    package init(_ context: WorkloadContext, topics: [WorkloadTopic], others: [WorkloadTopic] = []) {
        self.context = context
        self.topics = topics
        self.making = TopicMaking(context.makeClient("lake-topics"), topics: topics)
        self.writers = topics.enumerated().map { index, topic in
            TableWriter(context.makeClient("lake-writer"), topic: topic, random: context.random("lake writer", index))
        }
        self.requests = RandomRequests(context, of: "lake-operator", purpose: "tables", pause: .milliseconds(300))
        self.checks = (topics + others).map { topic in
            TableCheck(
                topic.name, isKeyed: TableConfig(topic.settings).isKeyed, watch: context.watch,
                lostBatches: context.lostBatches)
        }
    }

    /// The configs of a table that this workload can check, and that commits often.
    package static func settings(isKeyed: Bool) -> [String: String] {
        [TableConfig.key: isKeyed ? "upsert" : "append", TableConfig.valuesKey: "bytes", TableConfig.lagKey: "200"]
    }

    package func begin() {
        self.making.begin()
        for writer in self.writers { writer.begin() }
        self.requests.begin { [weak self] in self?.act($0) }
        for check in self.checks { check.begin() }
    }

    package func windDown() {
        for writer in self.writers { writer.windDown() }
        self.requests.windDown()
    }

    package var isQuiet: Bool { self.pending == nil }

    package var unfinished: String { self.pending ?? "the tables have all records" }

    package var blindSpots: Set<Invariant> { Set(self.checks.filter { $0.isBlind }.map { $0.invariant }) }

    private var pending: String? {
        if let topic = self.making.left.first { return "\(topic.name) cannot be created" }
        guard self.requests.isQuiet, self.writers.allSatisfy({ $0.isQuiet }) else {
            return "a client of the tables has no response"
        }
        return self.checks.compactMap { $0.backlog ?? $0.leftover }.first
    }

    private func act(_ admin: AdminClient) {
        guard let topic = self.topics.randomElement(using: &self.requests.random) else { return }
        guard topic.name != Self.droppedName else { return self.replace(topic, admin) }
        let config = TableConfig(topic.settings)
        var (key, value) = (TableConfig.key, config.mode.rawValue)
        // Retention and compaction do not wait for a frozen table, and a rebuild lacks what they have removed.
        let keepsRecords: Bool = !topic.isCompacted && topic.settings["retention.bytes"] == nil
        switch Int.random(in: 0..<6, using: &self.requests.random) {
        case 0:
            return admin.electPreferred(topic, self.requests.start("electing the preferred leaders of \(topic.name)"))
        case 1 where !config.isKeyed:
            key = TableConfig.partitionKey
            value = Self.partitionings.randomElement(using: &self.requests.random) ?? "none"
        case 2 where keepsRecords: value = "off"
        case 3 where keepsRecords:
            guard let index = self.topics.firstIndex(of: topic) else { return }
            return self.checks[index].rebuild(using: &self.requests.random)
        default: break
        }
        admin.set(key, to: value, of: topic.name, self.requests.start("setting \(key)=\(value) of \(topic.name)"))
    }

    /// The producer stops first, while the leaders may still write files.
    private func replace(_ topic: WorkloadTopic, _ admin: AdminClient) {
        guard self.making.left.isEmpty, let index = self.topics.firstIndex(of: topic) else { return }
        self.writers[index].windDown()
        guard self.writers[index].isQuiet else { return }
        if self.context.watch.memory.metadata.topic(named: topic.name) == nil {
            admin.create(topic, self.requests.start("creating \(topic.name)"))
        } else {
            admin.delete(topic.name, self.requests.start("deleting \(topic.name)"))
        }
    }
}
