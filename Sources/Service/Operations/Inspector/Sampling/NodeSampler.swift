package import Configuration
import Core
import Glibc
package import Inspection
import Networking
package import Serving
import Synchronization
package import System

/// Measures the process and the disks of a node. What can hang runs on threads of its own, one call at a time, and is then
/// reported with its last value. Thread-safe.
package final class NodeSampler: Sendable {
    private struct State {
        var sample = NodeSample()
        var isReading = false
        /// Since when a flush of each directory is awaited.
        var flushes: [String: Instant] = [:]
        /// As of the last flush. The logs no longer measure a directory that has failed.
        var volumes: [String: (total: Int64, usable: Int64)] = [:]
        /// The processor time of each event loop at the last measurement, and its share since the one before.
        var loops: [Int: (at: Instant, used: Interval, share: Double)] = [:]
    }

    private let platform: NodePlatform
    private let broker: BrokerSampler?
    private let metrics: MetricRegistry
    /// The directory of the metadata log, unless it is one of the broker's log directories.
    private let metadataPath: String?
    private let paths: [String]
    private let pool: BlockingPool
    private let state = Mutex(State())

    private static let patience = Interval.milliseconds(500)

    /// - Parameter broker: nil on a node that is only a controller.
    package init(
        configuration: BrokerConfiguration, platform: NodePlatform, metrics: MetricRegistry, broker: BrokerSampler?
    ) throws(StartError) {
        let directory = configuration.metadataLog.directory
        self.platform = platform
        self.broker = broker
        self.metrics = metrics
        self.metadataPath = broker != nil && configuration.log.directories.contains(directory) ? nil : directory
        self.paths = (broker?.paths ?? []) + [self.metadataPath].compactMap(\.self)
        do {
            self.pool = try BlockingPool(threadCount: self.paths.count + 1, name: "vitals")
        } catch {
            throw StartError(.system, "cannot create the node's threads: \(error)")
        }
    }

    /// Call it on `loop`, where `completion` is called too.
    package func measure(on loop: EventLoop, completion: @escaping @Sendable (NodeSample) -> Void) {
        var jobs: [@Sendable () -> Void] = []
        for path in self.paths where self.state.withLock({ $0.flushes[path] == nil }) {
            self.state.withLock { $0.flushes[path] = loop.now }
            jobs.append { self.flush(path) }
        }
        if !self.state.withLock({ exchange(&$0.isReading, with: true) }) { jobs.append { self.read() } }
        let loops = [self.platform.control] + (self.broker == nil ? [] : self.platform.dataNetwork.loops.loops)
        let finished = CollectedParts<Void>(count: loops.count + jobs.count, within: Self.patience, on: loop) { _ in
            completion(self.current)
        }
        for (index, job) in jobs.enumerated() {
            _ = self.pool.submit {
                job()
                finished.add((), at: loops.count + index)
            }
        }
        for (index, measured) in loops.enumerated() {
            measured.execute {
                self.noteProcessorTime(of: index)
                finished.add((), at: index)
            }
        }
    }

    private var current: NodeSample {
        let (state, now) = (self.state.withLock { $0 }, self.platform.clock.monotonic)
        var sample = state.sample
        if sample.directories.isEmpty {
            sample.directories = self.paths.map { NodeSample.Directory(path: $0, volume: nil) }
        }
        for (index, directory) in sample.directories.enumerated() {
            sample.directories[index].silence = state.flushes[directory.path].map { now - $0 } ?? .zero
            if directory.hasFailed { sample.directories[index].volume = state.volumes[directory.path] }
            sample.directories[index].hasReplicas = directory.path != self.metadataPath
        }
        sample.loopShare = state.loops.values.map(\.share).max() ?? 0
        self.broker?.addCounters(to: &sample)
        return sample
    }

    private func flush(_ path: String) {
        do {
            try self.platform.fileSystem.synchronizeDirectory(path)
        } catch {
            // An error is an answer. The logs find out for themselves whether the directory has failed.
        }
        let volume = self.volume(of: path)
        self.state.withLock { state in
            state.flushes[path] = nil
            state.volumes[path] = volume
        }
    }

    private func noteProcessorTime(of index: Int) {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        let (now, used) = (
            self.platform.clock.monotonic,
            Interval.seconds(Int64(time.tv_sec)) + Interval(nanoseconds: Int64(time.tv_nsec))
        )
        self.state.withLock { state in
            let share = state.loops[index].map {
                Double((used - $0.used).nanoseconds) / Double(max(1, (now - $0.at).nanoseconds))
            }
            state.loops[index] = (now, used, min(1, share ?? 0))
        }
    }

    private func read() {
        var sample = NodeSample()
        for (labels, seconds) in self.metrics.samples(of: "apus_certificate_expiry_seconds") where seconds > 0 {
            sample.certificates[labels["listener"] ?? ""] = Int64(exactly: (seconds * 1000).rounded()).map {
                Timestamp($0)
            }
        }
        let accepted = self.platform.dataNetwork.accepted.use
        sample.connections = NodeSample.Use(Int64(accepted.count), of: Int64(accepted.capacity))
        sample.descriptors = NodeSample.Use(
            self.metrics.sum("process_open_fds"), of: Int64(sysconf(Int32(_SC_OPEN_MAX))))
        sample.memory = NodeSample.Use(Int64(ProcessMetrics.residentBytes), of: Int64(ControlGroups.usableMemory))
        self.broker?.read(into: &sample)
        if let path = self.metadataPath {
            sample.directories.append(NodeSample.Directory(path: path, volume: self.volume(of: path)))
        }
        for (index, directory) in sample.directories.enumerated() {
            sample.directories[index].volumeID = Self.volumeID(of: directory.path)
        }
        self.state.withLock { ($0.sample, $0.isReading) = (sample, false) }
    }

    /// The running kernel and the device. Containers on one machine see the same.
    private static func volumeID(of path: String) -> String? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        do {
            let boot = try InputFile.contents(of: "/proc/sys/kernel/random/boot_id", bytesMax: 100)
            return "\(String(decoding: boot, as: UTF8.self).trimmed):\(status.st_dev)"
        } catch {
            // Each directory then has a finding of its own.
            return nil
        }
    }

    private func volume(of path: String) -> (total: Int64, usable: Int64)? {
        do {
            let volume = try self.platform.fileSystem.volume(of: path)
            return (volume.total, volume.usable)
        } catch {
            // As for a flush, the logs find out for themselves.
            return nil
        }
    }
}

extension MetricRegistry {
    /// The total of the wanted series of a metric.
    func sum(_ name: MetricName, where isWanted: (MetricLabels) -> Bool = { _ in true }) -> Int64 {
        Int64(exactly: self.samples(of: name).filter { isWanted($0.labels) }.reduce(0) { $0 + $1.value }.rounded()) ?? 0
    }
}
