import Core
import Log
package import Metadata
package import Replicas
import Serving
import Synchronization
package import System

/// Shows the state of a broker's object store in its metrics, its health and its log.
package final class StoreMonitor: NodeComponent {
    /// The sums over the replicas of one kind.
    private struct Totals: Sendable {
        var replicas: Int64 = 0
        var localBytes: Int64 = 0
        /// These count only leaders, so that the sum over all brokers is that of the cluster.
        var remoteBytes: Int64 = 0
        var lagBytes: Int64 = 0
        var lagRecords: Int64 = 0
    }

    private static let checkInterval = Interval.seconds(1)

    private let store: ObjectStore
    private let tier: RemoteTier
    private let coldReads: ColdReads?
    private let services: ReplicaServices
    private let log: Logger
    private let totals = RecentValue<[TopicStorage: Totals]>(age: .seconds(1))
    private let isFailing = Atomic(false)
    private let scope = CancellationScope()

    /// Nil for a broker without a store.
    package init?(_ tier: RemoteTier?, coldReads: ColdReads?, metrics: MetricRegistry) {
        guard let tier else { return nil }
        self.store = tier.store
        self.tier = tier
        self.coldReads = coldReads
        self.services = tier.services
        self.log = tier.services.log
        self.registerRequests(metrics)
        self.registerReplicas(metrics)
    }

    /// Why tiered and cloud topics do not work as they should; nil if they do. Thread-safe.
    package var problem: String? { self.requestProblem ?? self.tier.problems.all.first }

    /// `problem` and all further ones. Thread-safe.
    package var problems: [String] { (self.requestProblem.map { [$0] } ?? []) + self.tier.problems.all }

    /// For the broker's reports. Thread-safe.
    package var figures: [Figure] {
        [
            Figure(name: "store_failing", subject: self.store.name, value: self.problem == nil ? 0 : 1),
            Figure(
                name: "upload_lag_bytes", subject: self.store.name, value: Double(self.totals(of: .tiered).lagBytes)),
        ]
    }

    package func start() { self.tier.loop.execute { self.check() } }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.scope.cancel()
        completion()
    }

    private var requestProblem: String? {
        self.store.status.problem(at: self.services.clock.monotonic).map { "the store \(self.store.name) fails: \($0)" }
    }

    private func check() {
        let problem = self.requestProblem
        if self.isFailing.exchange(problem != nil, ordering: .relaxed) != (problem != nil) {
            if let problem {
                self.log.error("cannot use the object store", ["problem": LogValue(problem)])
            } else {
                self.log.info("the object store works again", ["store": LogValue(self.store.name)])
            }
        }
        self.tier.objects.after(Self.checkInterval, for: self.scope) { self.check() }
    }

    private func registerRequests(_ metrics: MetricRegistry) {
        let store = self.store
        for operation in ObjectOperation.allCases {
            let labels: MetricLabels = ["operation": operation.rawValue]
            metrics.counter("apus_cloud_requests_total", "Requests to the store, with pages and repetitions.", labels) {
                Double(store.status[operation].requests)
            }
            metrics.counter("apus_cloud_failures_total", "Operations of the store that failed.", labels) {
                Double(store.status[operation].failures)
            }
            guard operation == .put || operation == .get else { continue }
            metrics.counter("apus_cloud_bytes_total", "Bytes written to and read from the store.", labels) {
                Double(store.status[operation].bytes)
            }
        }
        metrics.gauge("apus_cloud_operations_pending", "Operations that wait for the store.") {
            Double(store.status.pendingCount)
        }
        metrics.gauge("apus_cloud_store_failing", "1 while the store fails, hangs or contradicts the cluster.") {
            self.problem == nil ? 0 : 1
        }
        metrics.gauge("apus_cloud_cache_bytes", "Memory for reads from the store, with downloads and unsent responses.")
        {
            Double(self.coldReads?.byteCount ?? 0)
        }
    }

    private func registerReplicas(_ metrics: MetricRegistry) {
        for kind in [TopicStorage.tiered, .cloud] {
            func gauge(_ name: MetricName, _ help: String, _ figure: @escaping @Sendable (Totals) -> Int64) {
                metrics.gauge(name, help, ["kind": kind.rawValue]) { Double(figure(self.totals(of: kind))) }
            }
            gauge("apus_cloud_replicas", "Replicas of tiered and cloud topics.") { $0.replicas }
            gauge("apus_cloud_local_bytes", "Local size of the replicas of tiered and cloud topics.") { $0.localBytes }
            gauge("apus_cloud_remote_bytes", "Size of the uploaded segments of leader partitions.") { $0.remoteBytes }
            gauge("apus_cloud_upload_lag_bytes", "Bytes of leader partitions that are not in uploaded segments.") {
                $0.lagBytes
            }
            gauge("apus_cloud_upload_lag_records", "Records of leader partitions that are not in uploaded segments.") {
                $0.lagRecords
            }
        }
    }

    private func totals(of kind: TopicStorage) -> Totals {
        let all = self.totals.value(now: self.services.clock.monotonic) {
            var all: [TopicStorage: Totals] = [:]
            for replica in self.services.replicas.all where replica.storage != .local {
                let figures = replica.tierFigures
                var totals = all[figures.storage] ?? Totals()
                totals.replicas += 1
                totals.localBytes += figures.localBytes
                if replica.leaderLog != nil {
                    totals.remoteBytes += figures.remoteBytes
                    totals.lagBytes += figures.pendingBytes
                    totals.lagRecords += figures.pendingRecords
                }
                all[figures.storage] = totals
            }
            return all
        }
        return all[kind] ?? Totals()
    }
}
