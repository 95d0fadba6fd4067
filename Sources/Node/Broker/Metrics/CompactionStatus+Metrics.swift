import Core
import Log
import Replicas
import System

extension CompactionStatus {
    /// Registers the equivalents of Kafka's `LogCleaner` and `LogCleanerManager` metrics.
    func register(in registry: MetricRegistry, store: LogStore, clock: NodeClock) {
        func gauge(_ name: MetricName, _ help: String, _ value: @escaping @Sendable (Values) -> Double) {
            registry.gauge(name, help) { value(self.values) }
        }
        func counter(_ name: MetricName, _ help: String, _ value: @escaping @Sendable (Values) -> Double) {
            registry.counter(name, help) { value(self.values) }
        }
        counter("apus_log_compactions_total", "Completed log compactions.") { Double($0.compactions) }
        counter("apus_log_compaction_failures_total", "Failed log compactions.") { Double($0.failures) }
        counter("apus_log_compaction_read_bytes_total", "Bytes read by compaction.") { Double($0.bytesRead) }
        counter("apus_log_compaction_written_bytes_total", "Bytes written by compaction.") { Double($0.bytesWritten) }
        gauge("apus_log_compaction_last_seconds", "Duration of the last compaction.") {
            Double($0.lastDuration.nanoseconds) / 1e9
        }
        gauge("apus_log_compaction_last_key_memory_ratio", "Used part of the key memory in the last compaction.") {
            Double($0.last.keys) / Double(max(1, $0.last.keysMax))
        }
        gauge("apus_log_compaction_last_recopied_ratio", "Written divided by read bytes of the last compaction.") {
            Double($0.last.bytesWritten) / Double(max(1, $0.last.bytesRead))
        }
        gauge("apus_log_dirty_ratio_max", "Highest dirty ratio of all compacted logs.") {
            $0.dirtyRatioMax
        }
        gauge(
            "apus_log_compaction_delay_seconds_max",
            "Longest time by which a record exceeds max.compaction.lag.ms."
        ) { Double($0.delayMaxMilliseconds) / 1000 }
        gauge("apus_log_compaction_look_age_seconds", "Time since the last check for logs to compact.") {
            $0.lastLook.map { Double((clock.monotonic - $0).nanoseconds) / 1e9 } ?? 0
        }
        for place in store.directories {
            let labels: MetricLabels = ["directory": place.directory.path]
            let directoryID = place.id
            registry.gauge(
                "apus_log_uncompactable_partitions", "Logs whose last compaction failed.", labels
            ) { Double(self.failingSizes(in: directoryID, store).count) }
            registry.gauge(
                "apus_log_uncompactable_bytes", "Size of the logs whose last compaction failed.", labels
            ) { Double(self.failingSizes(in: directoryID, store).reduce(0, +)) }
        }
    }

    private func failingSizes(in directoryID: KafkaUUID, _ store: LogStore) -> [Int64] {
        self.values.failing.filter { store.directoryID(of: $0.key) == directoryID }.map(\.value)
    }
}
