import Configuration
import Core
import Log
package import Metadata
package import Replicas
package import Serving
package import System

/// The metrics of the broker role: traffic, replicas and logs.
package final class BrokerMetrics: NodeComponent {
    /// Its gauges refer to this object.
    private unowned let registry: MetricRegistry
    private let replication: ReplicaServices
    private let metadata: PublishedMetadata
    private let traffic: BrokerTraffic
    private let store: LogStore
    private let census = RecentValue<PartitionCensus>(age: .seconds(1))
    private let transactionTimeoutMax: Int64
    private let zoneRisk = RecentValue<ZoneRiskCensus>(age: .seconds(1))

    /// Registers all metrics. Gauges are computed when they are read.
    package init(
        registry: MetricRegistry, replication: ReplicaServices, metadata: PublishedMetadata, traffic: BrokerTraffic,
        store: LogStore
    ) {
        self.registry = registry
        self.replication = replication
        self.metadata = metadata
        self.traffic = traffic
        self.store = store
        self.transactionTimeoutMax = replication.configuration.settings.integer("transaction.max.timeout.ms")
        self.registerTraffic(registry)
        self.countZones([FetchTraffic.unnamedZone, FetchTraffic.unknownZone], registry)
        self.registerReplicas(registry)
        replication.compaction.register(in: registry, store: store, clock: replication.clock)
        replication.damage.register(in: registry)
        registry.gauge("apus_log_open_files", "Open log files.") {
            // All log directories of a node share one cache.
            Double(store.directories.first?.directory.cache.openCount ?? 0)
        }
        registry.gauge("apus_log_directories_failed", "Failed log directories.") {
            Double(store.failedDirectoryIDs.count + store.offlinePaths.count)
        }
        registry.gauge(
            "apus_log_directories_full", "Log directories that refuse records, because their disks are nearly full."
        ) {
            Double(replication.storageWork.disks.count(where: \.writer.isDiskFull))
        }
        registry.gauge("apus_broker_epoch", "Broker epoch; -1 before the broker is registered.") {
            Double(replication.brokerEpoch.value.rawValue)
        }
    }

    package func replicasUpdated(_ publication: MetadataPublication) {
        let before = self.metadata.current.image
        let localID = self.replication.configuration.nodeID
        var changes = LeadershipChanges(from: before, to: publication, localID: localID)
        // A starting broker replays old elections, which must not raise an alert again.
        if before.brokers[localID]?.epoch != self.replication.brokerEpoch.value { changes.uncleanElections = 0 }
        self.traffic.add(changes)
        if !publication.delta.changedBrokers.isEmpty { self.countZones(publication.image.zones, self.registry) }
    }

    /// Registers counters of fetched bytes for these consumer racks. Not used if this broker has no rack.
    private func countZones(_ zones: [String], _ registry: MetricRegistry) {
        guard let ownZone = self.replication.configuration.rack else { return }
        let traffic = self.traffic
        for (reader, fetched) in [("consumer", traffic.consumed), ("follower", traffic.replicated)] {
            for zone in zones {
                guard let counter = fetched.count(zone: zone) else { continue }
                registry.counter(
                    "apus_fetched_bytes_by_zone_total",
                    "Fetched record bytes by the racks of this broker and the client.",
                    ["reader": reader, "from": ownZone, "to": zone]
                ) { Double(counter.value) }
            }
        }
    }

    private func registerTraffic(_ registry: MetricRegistry) {
        let traffic = self.traffic
        func show(_ name: MetricName, _ help: String, _ counter: Counter, _ labels: MetricLabels = [:]) {
            registry.counter(name, help, labels) { Double(counter.value) }
        }
        show("apus_produced_batches_total", "Batches appended for producers.", traffic.producedBatches)
        show("apus_produced_records_total", "Records appended for producers.", traffic.producedRecords)
        show("apus_produced_bytes_total", "Bytes appended for producers, as stored.", traffic.producedBytes)
        for (reader, fetched) in [("consumer", traffic.consumed), ("follower", traffic.replicated)] {
            show("apus_fetched_bytes_total", "Fetched record bytes.", fetched.bytes, ["reader": reader])
            show(
                "apus_fetched_across_zones_bytes_total",
                "Fetched record bytes for clients in another rack, if both racks are known.",
                fetched.bytesAcrossZones, ["reader": reader])
        }
        show("apus_isr_shrinks_total", "ISR shrinks of leader partitions.", traffic.isrShrinks)
        show(
            "apus_isr_expansions_total", "ISR expansions of leader partitions.",
            traffic.isrExpansions)
        show(
            "apus_leader_elections_total", "Leader changes of all partitions in the metadata.",
            traffic.leaderElections)
        show(
            "apus_unclean_leader_elections_total", "Elections in the cluster of a leader that may lack records.",
            traffic.uncleanElections)
    }

    private func registerReplicas(_ registry: MetricRegistry) {
        self.register(registry, "apus_partitions_replicas", "Replicas on this broker.") { Double($0.replicas) }
        self.register(registry, "apus_partitions_leaders", "Partitions that this broker leads.") { Double($0.leaders) }
        self.register(
            registry, "apus_partitions_under_replicated", "Leader partitions with replicas outside the ISR."
        ) { Double($0.underReplicated) }
        self.register(
            registry, "apus_partitions_under_min_isr",
            "Leader partitions with fewer in-sync replicas than min.insync.replicas."
        ) { Double($0.underMinISR) }
        registry.gauge(
            "apus_partitions_zone_loss_below_min_isr",
            "Leader partitions that would fall below min.insync.replicas if one zone failed."
        ) {
            let census = self.zoneRisk.value(now: MonotonicClock.now()) {
                ZoneRiskCensus(
                    self.metadata.current.image, leader: self.replication.configuration.nodeID,
                    defaultMinInsyncReplicas: self.replication.configuration.topicDefaults.minInsyncReplicas)
            }
            return Double(census.partitionCount)
        }
        self.register(
            registry, "apus_partitions_isr_changes_pending", "Leader partitions with a pending ISR change."
        ) { Double($0.pendingISRChanges) }
        self.register(
            registry, "apus_partitions_late_transactions",
            "Leader partitions with a transaction open longer than transaction.max.timeout.ms."
        ) { Double($0.lateTransactions) }
        self.register(registry, "apus_log_size_bytes", "Size of all log segments in bytes.") { Double($0.logBytes) }
        self.register(registry, "apus_log_segments", "Log segments.") { Double($0.segments) }
        self.register(registry, "apus_log_failed", "Logs that failed with an I/O error or cannot be opened.") {
            let (image, localID) = (self.metadata.current.image, self.replication.configuration.nodeID)
            let unopened = self.store.unopenedReplicas.count { image.partition($0)?.replicas.contains(localID) == true }
            return Double($0.failedLogs + unopened)
        }
    }

    private func register(
        _ registry: MetricRegistry, _ name: MetricName, _ help: String,
        _ figure: @escaping @Sendable (PartitionCensus) -> Double
    ) {
        registry.gauge(name, help) {
            figure(
                self.census.value(now: self.replication.clock.monotonic) {
                    PartitionCensus(
                        self.replication.replicas.all, now: self.replication.clock.wall,
                        transactionTimeoutMax: self.transactionTimeoutMax)
                })
        }
    }
}
