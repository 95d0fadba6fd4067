import ApusCore
import Configuration
import ControllerRole
import Coordinators
import EventLoop
import FileSystem
import Serving
import Synchronization
import Telemetry

/// The metrics of the quorum and of disk space, which other threads measure when the metrics are read. What does not
/// answer in time has no series, so a disk that hangs cannot stop a scrape.
final class SampledMetrics: Sendable {
    private typealias Space = (path: String, volume: FileSystemPort.Volume)

    private let runtime: QuorumRuntime
    private let platform: NodePlatform
    private let paths: Set<String>
    /// The directories that are being measured. One that hangs occupies only one thread.
    private let busyPaths = Mutex<Set<String>>([])
    private let recentQuorum = RecentValue<QuorumSample?>(age: .seconds(1))
    private let recentSpaces = RecentValue<[Space]>(age: .seconds(1))

    /// Less than the age of the kept values, so that a scrape waits only once for each.
    private static let patience = Interval.milliseconds(500)

    init(_ configuration: BrokerConfiguration, quorum: QuorumRuntime, platform: NodePlatform) {
        self.runtime = quorum
        self.platform = platform
        self.paths =
            configuration.roles.contains(.broker)
            ? Set(configuration.allDirectories) : [configuration.metadataLog.directory]
    }

    func register(in registry: MetricRegistry) {
        registry.gauges("apus_disk_free_bytes", "Usable space on the volume of a log or metadata directory.") {
            self.spaces.flatMap { Self.series($0.volume.usable, ["directory": $0.path]) }
        }
        registry.gauges("apus_disk_size_bytes", "Size of the volume of a log or metadata directory.") {
            self.spaces.flatMap { Self.series($0.volume.total, ["directory": $0.path]) }
        }
        registry.gauges("apus_quorum_state", "1 for the current state of this node in the quorum.") {
            guard let state = self.quorum?.state else { return [] }
            return Self.series(Int64(1), ["state": state])
        }
        registry.gauges("apus_quorum_epoch", "Epoch of the quorum, which grows with each election.") {
            Self.series(self.quorum?.epoch.rawValue)
        }
        registry.gauges("apus_quorum_high_watermark", "Offset up to which the metadata log is committed.") {
            Self.series(self.quorum?.highWatermark?.rawValue)
        }
        registry.gauges("apus_quorum_voters", "Voters that this node knows.") { Self.series(self.quorum?.voterCount) }
        registry.gauges("apus_quorum_voters_in_sync", "Voters that keep up with the metadata log. Only on the leader.")
        {
            Self.series(self.quorum?.inSyncCount)
        }
        registry.gauges("apus_quorum_voter_lag_records", "Records that another voter lacks. Only on the leader.") {
            guard let lags = self.quorum?.lags else { return [] }
            return lags.flatMap { Self.series($0.records, ["voter": "\($0.voter)"]) }
        }
    }

    private static func series<Value: BinaryInteger>(_ value: Value?, _ labels: MetricLabels = [:]) -> [MetricRegistry
        .Sample]
    {
        guard let value else { return [] }
        return [(labels: labels, value: Double(value))]
    }

    private var quorum: QuorumSample? {
        self.recentQuorum.value(now: MonotonicClock.now()) {
            let awaited = AwaitedValues<QuorumSample>(count: 1)
            self.runtime.sample { awaited.add($0) }
            return awaited.wait(atMost: Self.patience).first
        }
    }

    private var spaces: [Space] { self.recentSpaces.value(now: MonotonicClock.now()) { self.measureSpaces() } }

    private func measureSpaces() -> [Space] {
        let idle = self.paths.filter { path in self.busyPaths.withLock { $0.insert(path).inserted } }
        let awaited = AwaitedValues<Space?>(count: idle.count)
        for path in idle { self.platform.diskProbes.enqueue { awaited.add(self.measure(path)) } }
        let spaces: [Space] = awaited.wait(atMost: Self.patience).compactMap { $0 }
        return spaces.sorted { $0.path < $1.path }
    }

    private func measure(_ path: String) -> Space? {
        defer { self.busyPaths.withLock { _ = $0.remove(path) } }
        do {
            return (path: path, volume: try self.platform.fileSystem.volume(of: path))
        } catch {
            // The logs report a directory that has failed.
            return nil
        }
    }
}
