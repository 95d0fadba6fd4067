package import Broker
import Configuration
import Coordination
import Core
import Inspection
import Log
import Metadata
package import Replicas
package import Serving
import Synchronization
package import System

/// The part of a `NodeSampler` for the broker role: its logs, transactions, traffic and clients. Thread-safe.
package final class BrokerSampler: Sendable {
    private let replication: ReplicaServices
    private let metadata: PublishedMetadata
    private let traffic: BrokerTraffic
    private let coordinators: BrokerCoordinators
    private let store: LogStore
    private let reports: ReportKeeper
    private let metrics: MetricRegistry
    private let clients = Mutex<(at: Instant, top: [String], old: [String])?>(nil)

    /// How often the connected clients are listed while no limit is near.
    private static let clientsInterval = Interval.seconds(1800)

    package init(
        replication: ReplicaServices, metadata: PublishedMetadata, traffic: BrokerTraffic,
        coordinators: BrokerCoordinators, store: LogStore, reports: ReportKeeper, metrics: MetricRegistry
    ) {
        self.replication = replication
        self.metadata = metadata
        self.traffic = traffic
        self.coordinators = coordinators
        self.store = store
        self.reports = reports
        self.metrics = metrics
    }

    /// The log directories that were opened.
    var paths: [String] { self.store.directories.map(\.directory.path) }

    /// Adds what is known without waiting.
    func addCounters(to sample: inout NodeSample) {
        let (clients, traffic) = (self.clients.withLock { $0 }, self.traffic.totals)
        (sample.topClients, sample.oldClients) = (clients?.top ?? [], clients?.old ?? [])
        (sample.totals.bytesIn, sample.totals.bytesOut) = (Int64(traffic.bytesIn), Int64(traffic.bytesOut))
        sample.incidents = self.store.incidents
        sample.totals.batches = self.metrics.sum("apus_produced_batches_total")
        // A frozen file system takes no write, but still answers the flush of a directory.
        for (labels, seconds) in self.metrics.samples(of: "apus_log_directory_stalled_seconds") {
            guard let index = sample.directories.firstIndex(where: { $0.path == labels["directory"] }) else { continue }
            let stall = Interval.seconds(Int64(exactly: seconds) ?? 0)
            sample.directories[index].silence = max(sample.directories[index].silence, stall)
        }
    }

    /// Adds the rest to the measurements of the process. It may wait for a disk.
    func read(into sample: inout NodeSample) {
        let uncompactable = self.metrics.samples(of: "apus_log_uncompactable_partitions")
        for usage in self.store.usage(by: self.replication.replicas.all) {
            var directory = NodeSample.Directory(path: usage.path, volume: usage.volume.map { ($0.total, $0.usable) })
            directory.logBytes = usage.replicas.reduce(0) { $0 + $1.size }
            directory.hasFailed = usage.volume == nil
            directory.uncompactableLogs =
                uncompactable.first { $0.labels["directory"] == usage.path }.flatMap { Int(exactly: $0.value) } ?? 0
            directory.unknownLogs = self.store.unknownPartitions(in: usage.path)
            sample.directories.append(directory)
            for replica in usage.replicas { sample.topicBytes[replica.name.topic, default: 0] += replica.size }
        }
        sample.transactions = self.coordinators.lateTransactions.map { late, isHanging in
            NodeSample.Transaction(
                partition: late.partition, producer: late.producer.id, firstOffset: late.firstOffset,
                lastWrittenAt: late.lastWrittenAt, isHanging: isHanging)
        }
        sample.totals.commits = self.metrics.sum("apus_requests_total") { $0["api"] == "OffsetCommit" }
        let configured = self.connections
        if configured.share > sample.connections?.share ?? 0 { sample.connections = configured }
        self.listClients(
            isUrgent: [sample.connections, sample.descriptors, sample.memory].contains { $0?.isNearLimit == true })
    }

    /// The use of `max.connections`.
    private var connections: NodeSample.Use {
        let configuration = self.replication.configuration
        let dynamicLimit = self.metadata.current.image.dynamicValue(
            broker: configuration.nodeID, key: "max.connections")
        let listeners = Set(
            configuration.listeners.advertised.filter { !configuration.listeners.isController($0) }.map(\.name))
        return NodeSample.Use(
            self.metrics.sum("apus_connections") { listeners.contains($0["listener"] ?? "") },
            of: dynamicLimit.flatMap { Int64($0) } ?? configuration.settings.integer("max.connections"))
    }

    /// The result is part of the next measurement.
    private func listClients(isUrgent: Bool) {
        let now = self.replication.clock.monotonic
        guard isUrgent || self.clients.withLock({ $0.map { now - $0.at >= Self.clientsInterval } ?? true }) else {
            return
        }
        Task {
            let clients = await self.reports.clients(of: self.replication.configuration.nodeID)?.clients ?? []
            let counts = Dictionary(clients.map { ("\($0.principal) at \($0.address)", 1) }, uniquingKeysWith: +)
            let top = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(3)
            // Kafka 4 has removed Produce before version 3 and Fetch before version 4 (KIP-896).
            let old = clients.filter {
                $0.apis.contains { $0.key == 0 && $0.version < 3 || $0.key == 1 && $0.version < 4 }
            }
            let names = Set(old.map { "\(Wording.clipped($0.clientID ?? "no client id", to: 100)) at \($0.address)" })
                .sorted()
            self.clients.withLock {
                $0 = (now, top.map { "\(Wording.clipped($0.key, to: 200)) (\($0.value))" }, names)
            }
        }
    }
}
