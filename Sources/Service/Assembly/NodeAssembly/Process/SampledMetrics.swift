import Broker
import Configuration
import ControllerNode
import Core
import Serving
import Synchronization
import System

/// The metrics of the quorum and of disk space. A scrape asks the control loop for the quorum. Disks are measured in the
/// background, so that no scrape waits for one.
final class SampledMetrics: NodeComponent {
    private typealias Space = (path: String, volume: FileSystemPort.Volume)

    private let runtime: QuorumRuntime
    private let platform: NodePlatform
    private let paths: Set<String>
    /// The directories that are being measured. One that hangs occupies only one thread.
    private let busyPaths = Mutex<Set<String>>([])
    private let recentQuorum = RecentValue<QuorumSample?>(age: .seconds(1))
    private let volumes = Mutex<[String: FileSystemPort.Volume]>([:])

    private static let diskInterval = Interval.seconds(5)
    /// Less than the age of `recentQuorum`, so that a scrape waits only once.
    private static let patience = Interval.milliseconds(500)

    init(_ configuration: BrokerConfiguration, quorum: QuorumRuntime, platform: NodePlatform) {
        self.runtime = quorum
        self.platform = platform
        self.paths =
            configuration.roles.contains(.broker)
            ? Set(configuration.allDirectories) : [configuration.metadataLog.directory]
    }

    func start() {
        for path in self.paths {
            if self.busyPaths.withLock({ $0.insert(path).inserted }) {
                self.platform.diskProbes.enqueue { self.measure(path) }
            } else {
                self.show(nil, of: path)
            }
        }
        _ = self.platform.control.schedule(after: Self.diskInterval) { [weak self] in self?.start() }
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

    private static func series<Value: BinaryInteger>(
        _ value: Value?, _ labels: MetricLabels = [:]
    ) -> [MetricRegistry.Sample] {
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

    private var spaces: [Space] {
        let volumes = self.volumes.withLock { $0 }
        return volumes.sorted { $0.key < $1.key }.map { (path: $0.key, volume: $0.value) }
    }

    private func show(_ volume: FileSystemPort.Volume?, of path: String) {
        self.volumes.withLock { $0[path] = volume }
    }

    private func measure(_ path: String) {
        defer { self.busyPaths.withLock { _ = $0.remove(path) } }
        do {
            self.show(try self.platform.fileSystem.volume(of: path), of: path)
        } catch {
            // The logs report a directory that has failed.
            self.show(nil, of: path)
        }
    }
}
