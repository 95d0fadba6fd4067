import Core
import Log
package import Replicas
import Serving
import Synchronization
package import System

/// Names the log directories whose writes stand still, also while the early failover is off. Thread-safe.
///
/// It counts seconds in its own ticks, so that a pause of the process is not blamed on a disk.
package final class DiskWatch: NodeComponent {
    enum Work: Hashable, Sendable {
        case write, probe

        /// A probe flushes, which can take many seconds on a disk that is only busy.
        var hangSeconds: Int { self == .write ? 5 : 30 }
    }

    private struct Directory: Sendable {
        let path: String
        /// The ticks since each unfinished work began.
        var ages: [Work: Int] = [:]
        /// As of the last tick.
        var stalledSeconds = 0
        var isHung = false
    }

    private let store: LogStore
    private let disks: [Disk]
    private let loop: EventLoop
    private let log: Logger
    private let directories: Mutex<[Directory]>
    private let isStopped = Atomic(false)

    /// - Parameter control: the control loop, which never waits for a disk.
    package init(store: LogStore, disks: [Disk], control: EventLoop, metrics: MetricRegistry, log: Logger) {
        self.store = store
        self.disks = disks
        self.loop = control
        self.log = log
        self.directories = Mutex(store.directories.map { Directory(path: $0.directory.path) })
        metrics.gauges("apus_log_directory_stalled_seconds", "How long the writes to a log directory have stood still.")
        {
            [weak self] in self?.samples ?? []
        }
    }

    package var hungPaths: [String] { self.directories.withLock { $0.filter(\.isHung).map(\.path) } }

    private var samples: [MetricRegistry.Sample] {
        self.directories.withLock { $0 }.map { directory -> MetricRegistry.Sample in
            (labels: ["directory": directory.path], value: Double(directory.stalledSeconds))
        }
    }

    package func start() {
        _ = self.loop.schedule(atMultipleOf: .seconds(1)) { [weak self] in self?.tick() }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.isStopped.store(true, ordering: .relaxed)
        completion()
    }

    func began(_ work: Work, in index: Int) { self.directories.withLock { $0[index].ages[work] = 0 } }

    func ended(_ work: Work, in index: Int) { self.directories.withLock { $0[index].ages[work] = nil } }

    private func tick() {
        guard !self.isStopped.load(ordering: .relaxed) else { return }
        for index in self.store.directories.indices { self.check(index) }
        self.start()
    }

    private func check(_ index: Int) {
        // A failed directory serves no partition, so it may hang.
        guard !self.store.isFailed(directory: index) else {
            return self.directories.withLock { $0[index] = Directory(path: $0[index].path) }
        }
        let (before, after) = self.directories.withLock { directories -> (Directory, Directory) in
            let before = directories[index]
            directories[index].stalledSeconds = before.ages.values.max() ?? 0
            directories[index].isHung = before.ages.contains { $0.value >= $0.key.hangSeconds }
            directories[index].ages = before.ages.mapValues { $0 + 1 }
            return (before, directories[index])
        }
        if after.isHung, !before.isHung {
            self.log.warn("log directory hangs", ["directory": LogValue(after.path)])
        } else if before.isHung, !after.isHung {
            self.log.info(
                "log directory works again",
                ["directory": LogValue(after.path), "seconds": LogValue(before.stalledSeconds)])
        }
        guard after.ages[.write] == nil else { return }
        self.began(.write, in: index)
        self.disks[index].writer.ping { [weak self] in self?.ended(.write, in: index) }
    }
}
