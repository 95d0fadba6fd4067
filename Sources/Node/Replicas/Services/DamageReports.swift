import Core
import Replication
import Synchronization
package import System

/// What `DamageReports` needs of a `LogScrubber`.
protocol DiskScrubbing: Sendable {
    var unrepairedCount: Int { get }
    func suspect(_ offsets: Range<Offset>, of id: TopicIDPartition)
    func stop()
}

/// Takes the damage that readers meet to the `LogScrubber` of its disk, and counts what the scrubbers do. Thread-safe.
package final class DamageReports: Sendable {
    /// By the index of the log directory; empty unless the broker runs.
    let scrubbers = Mutex<[any DiskScrubbing]>([])
    let scrubbedBytes = Counter()
    let repairs = Counter()

    func suspect(_ offsets: Range<Offset>, in partition: Partition) {
        self.scrubbers.withLock { $0.dropFirst(partition.diskIndex).first }?.suspect(offsets, of: partition.id)
    }

    /// Ends the scrubs and the repairs. A step that has begun is completed.
    package func stop() {
        for scrubber in self.scrubbers.withLock({ exchange(&$0, with: []) }) { scrubber.stop() }
    }

    package func register(in registry: MetricRegistry) {
        registry.counter("apus_log_scrubbed_bytes_total", "Bytes of local logs that the scrub has found intact.") {
            Double(self.scrubbedBytes.value)
        }
        registry.counter("apus_log_repairs_total", "Damaged places in logs that were repaired from another replica.") {
            Double(self.repairs.value)
        }
        registry.gauge("apus_log_damaged", "Replicas with a damaged batch of which no good copy was found.") {
            Double(self.scrubbers.withLock { $0 }.reduce(0) { $0 + $1.unrepairedCount })
        }
    }
}
