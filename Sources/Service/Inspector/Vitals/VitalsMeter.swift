import ApusCore
package import Broker
import BrokerReports
import ClusterMetadata
import Configuration
package import Coordinators
package import EventLoop
package import FileSystem
import Glibc
package import Inspection
import LogStorage
package import Replicas
package import Reporting
import Serving
import StateMachine
import Synchronization
package import Telemetry
import Transactions

/// Measures the process and the disks of a broker. What can hang runs on threads of its own, one call at a time, and is
/// then reported with its last value. Thread-safe.
package final class VitalsMeter: Sendable {
    private struct State {
        var vitals = BrokerVitals()
        var isReading = false
        /// Since when a flush of each directory is awaited.
        var flushes: [String: Instant] = [:]
        /// The processor time of each event loop at the last measurement, and its share since the one before.
        var loops: [Int: (at: Instant, used: Interval, share: Double)] = [:]
        var clients: (at: Instant, top: [String], old: [String])?
    }

    private let broker: BrokerServices
    private let coordinators: BrokerCoordinators
    private let store: LogStore
    private let files: FileSystemPort
    private let reports: ReportKeeper
    private let metrics: MetricRegistry
    private let pool: BlockingPool
    private let state = Mutex(State())

    private static let patience = Interval.milliseconds(500)
    /// How often the connected clients are listed while no limit is near.
    private static let clientsInterval = Interval.seconds(1800)

    package init(
        broker: BrokerServices, coordinators: BrokerCoordinators, store: LogStore, files: FileSystemPort,
        reports: ReportKeeper, metrics: MetricRegistry
    ) throws(SystemError) {
        self.broker = broker
        self.coordinators = coordinators
        self.store = store
        self.files = files
        self.reports = reports
        self.metrics = metrics
        self.pool = try BlockingPool(threadCount: store.directories.count + 1, name: "vitals")
    }

    /// Call it on `loop`, where `completion` is called too.
    package func measure(on loop: EventLoop, completion: @escaping @Sendable (BrokerVitals) -> Void) {
        let gathering = Gathering((), on: loop)
        let paths = self.store.directories.map(\.directory.path)
        for path in paths where self.state.withLock({ $0.flushes[path] == nil }) {
            self.state.withLock { $0.flushes[path] = loop.now }
            self.submit(gathering) { self.flush(path) }
        }
        if !self.state.withLock({ exchange(&$0.isReading, with: true) }) { self.submit(gathering) { self.read() } }
        for serving in self.broker.loops.loops {
            let part = gathering.expect()
            serving.loop.execute {
                self.noteProcessorTime(of: serving.index)
                part { _ in }
            }
        }
        gathering.finish(within: Self.patience) { _ in completion(self.current(paths: paths)) }
    }

    private func submit(_ gathering: Gathering<Void>, _ work: @escaping @Sendable () -> Void) {
        let part = gathering.expect()
        _ = self.pool.submit {
            work()
            part { _ in }
        }
    }

    private func current(paths: [String]) -> BrokerVitals {
        let (state, now) = (self.state.withLock { $0 }, self.broker.clock.monotonic)
        var vitals = state.vitals
        if vitals.directories.isEmpty {
            vitals.directories = paths.map { BrokerVitals.Directory(path: $0, volume: nil) }
        }
        for (index, directory) in vitals.directories.enumerated() {
            vitals.directories[index].silence = state.flushes[directory.path].map { now - $0 } ?? .zero
        }
        vitals.loopShare = state.loops.values.map(\.share).max() ?? 0
        (vitals.topClients, vitals.oldClients) = (state.clients?.top ?? [], state.clients?.old ?? [])
        let traffic = self.broker.traffic.totals
        (vitals.totals.bytesIn, vitals.totals.bytesOut) = (Int64(traffic.bytesIn), Int64(traffic.bytesOut))
        vitals.totals.batches = self.sum("apus_produced_batches_total")
        return vitals
    }

    private func flush(_ path: String) {
        do {
            try self.files.synchronizeDirectory(path)
        } catch {
            // An error is an answer. The logs find out for themselves whether the directory has failed.
        }
        self.state.withLock { $0.flushes[path] = nil }
    }

    private func noteProcessorTime(of index: Int) {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        let (now, used) = (
            self.broker.clock.monotonic,
            Interval.seconds(Int64(time.tv_sec)) + Interval(nanoseconds: Int64(time.tv_nsec))
        )
        self.state.withLock { state in
            let share = state.loops[index].map {
                Double((used - $0.used).nanoseconds) / Double(max(1, (now - $0.at).nanoseconds))
            }
            state.loops[index] = (now, used, min(1, share ?? 0))
        }
    }

    private func sum(_ name: MetricName, where isWanted: (MetricLabels) -> Bool = { _ in true }) -> Int64 {
        Int64(
            exactly: self.metrics.samples(of: name).filter { isWanted($0.labels) }.reduce(0) { $0 + $1.value }.rounded()
        ) ?? 0
    }

    private func read() {
        var vitals = BrokerVitals()
        for usage in self.store.usage(by: self.broker.replicas.all) {
            var directory = BrokerVitals.Directory(path: usage.path, volume: usage.volume.map { ($0.total, $0.usable) })
            directory.hasFailed = usage.volume == nil
            directory.uncompactableLogs = Int(
                self.sum("apus_log_uncompactable_partitions") { $0["directory"] == usage.path })
            vitals.directories.append(directory)
            for replica in usage.replicas { vitals.topicBytes[replica.name.topic, default: 0] += replica.size }
        }
        vitals.transactions = self.coordinators.lateTransactions.map { late, isHanging in
            BrokerVitals.Transaction(
                partition: late.partition, producer: late.producer.id, firstOffset: late.firstOffset,
                lastWrittenAt: late.lastWrittenAt, isHanging: isHanging)
        }
        for (labels, seconds) in self.metrics.samples(of: "apus_certificate_expiry_seconds") where seconds > 0 {
            vitals.certificates[labels["listener"] ?? ""] = Int64(exactly: (seconds * 1000).rounded()).map {
                Timestamp($0)
            }
        }
        vitals.totals.commits = self.sum("apus_requests_total") { $0["api"] == "OffsetCommit" }
        let configuration = self.broker.configuration
        let dynamicLimit = self.broker.metadata.current.image.dynamicValue(
            broker: configuration.nodeID, key: "max.connections")
        let listeners = Set(
            configuration.listeners.advertised.filter { !configuration.listeners.isController($0) }.map(\.name))
        vitals.connections = BrokerVitals.Use(
            self.sum("apus_connections") { listeners.contains($0["listener"] ?? "") },
            of: dynamicLimit.flatMap { Int64($0) } ?? configuration.settings.integer("max.connections"))
        vitals.descriptors = BrokerVitals.Use(self.sum("process_open_fds"), of: Int64(sysconf(Int32(_SC_OPEN_MAX))))
        vitals.memory = BrokerVitals.Use(Int64(ProcessMetrics.residentBytes), of: Self.memoryLimit)
        self.state.withLock { ($0.vitals, $0.isReading) = (vitals, false) }
        self.listClients(
            isUrgent: [vitals.connections, vitals.descriptors, vitals.memory].contains { $0?.isNearLimit == true })
    }

    /// The result is part of the next measurement.
    private func listClients(isUrgent: Bool) {
        let now = self.broker.clock.monotonic
        guard isUrgent || self.state.withLock({ $0.clients.map { now - $0.at >= Self.clientsInterval } ?? true }) else {
            return
        }
        Task {
            let clients = await self.reports.clients()[self.broker.configuration.nodeID]?.clients ?? []
            let counts = Dictionary(clients.map { ("\($0.principal) at \($0.address)", 1) }, uniquingKeysWith: +)
            let top = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(3)
            // Kafka 4 has removed Produce before version 3 and Fetch before version 4 (KIP-896).
            let old = clients.filter {
                $0.apis.contains { $0.key == 0 && $0.version < 3 || $0.key == 1 && $0.version < 4 }
            }
            let names = Set(old.map { "\(Wording.clipped($0.clientID ?? "no client id", to: 100)) at \($0.address)" })
                .sorted()
            self.state.withLock {
                $0.clients = (now, top.map { "\(Wording.clipped($0.key, to: 200)) (\($0.value))" }, names)
            }
        }
    }

    /// The memory of the host, or the limit of the process's control groups if it is lower.
    private static var memoryLimit: Int64 {
        func text(_ path: String) -> String {
            do {
                return String(decoding: try InputFile.contents(of: path, bytesMax: 1 << 16), as: UTF8.self).trimmed
            } catch {
                // A group without the controller has no such file.
                return ""
            }
        }
        let group =
            text("/proc/self/cgroup").split(separator: "\n").first { $0.hasPrefix("0::") }?.dropFirst(3).split(
                separator: "/") ?? []
        let files = (0...group.count).map {
            (["/sys/fs/cgroup"] + group.prefix($0) + ["memory.max"]).joined(separator: "/")
        }
        let limits = (files + ["/sys/fs/cgroup/memory/memory.limit_in_bytes"]).compactMap { Int64(text($0)) }
        return limits.reduce(Int64(sysconf(Int32(_SC_PHYS_PAGES))) * Int64(sysconf(Int32(_SC_PAGESIZE))), min)
    }
}
