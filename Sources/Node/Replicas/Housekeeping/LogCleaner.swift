import Configuration
import Core
import Log
import Replication
import Synchronization
import System

/// Compacts logs with `cleanup.policy=compact`, the one with the highest dirty ratio first.
///
/// The storage loop selects the logs. The work is done in short steps on separate threads, which are created when the
/// first log must be compacted. In simulations, the host executes the steps.
///
/// As long as compaction keeps up, it pauses after each step, so that clients find the processors and the disk free.
final class LogCleaner: Sendable {
    private let loop: EventLoop
    private let services: ReplicaServices
    private let store: LogStore
    private let limit = Mutex(ByteRateLimit())
    /// Whether a log waits for a thread.
    private let hasBacklog = Atomic(false)
    // Unsafe: only the storage loop accesses it; every use asserts that.
    private nonisolated(unsafe) var state = State()

    private struct State {
        var running: [TopicIDPartition: Run] = [:]
        var failures: [TopicIDPartition: Failure] = [:]
        var pool: BlockingPool?
        var poolThreadCount = 0
        var timer: TimerID?
        var isStopped = false
    }

    /// A running compaction.
    private struct Run: Sendable {
        let partition: Partition
        let housekeeping: Housekeeping
        let pool: BlockingPool
        let configuration: LogCleanerConfiguration
        let began: Instant
    }

    private struct Failure {
        var count = 0
        var retryAt: Instant
    }

    /// The minimum interval between two checks, regardless of `log.cleaner.backoff.ms`.
    private static let lookIntervalMin = Interval.milliseconds(100)
    /// The maximum delay before a failed compaction is retried.
    private static let retryIntervalMax = Interval.seconds(600)
    /// More threads would only compete for the disk.
    private static let threadCountMax = 64
    /// The number of bytes of a step without a rate limit. A step takes some milliseconds, so that a log can be closed
    /// quickly.
    private static let stepBytesMax = 2 << 20
    private static let stepBytesMin = 64 << 10
    /// A step that takes longer has waited for others, so its pause is not longer.
    private static let stepTimeMax = Interval.milliseconds(50)

    init(loop: EventLoop, services: ReplicaServices, store: LogStore) {
        self.loop = loop
        self.services = services
        self.store = store
    }

    func start(_ housekeeping: Housekeeping) {
        self.loop.execute { self.lookLater(housekeeping) }
    }

    /// Ends all compactions and waits for their current steps.
    func stop() {
        self.loop.assertInEventLoop()
        self.state.isStopped = true
        for (_, run) in self.state.running.sorted(by: { $0.key < $1.key }) { run.partition.endCompaction() }
        self.state.pool?.stop()
    }

    /// Whether a log is being compacted. Its segments must not be deleted then.
    func isCompacting(_ id: TopicIDPartition) -> Bool {
        self.loop.assertInEventLoop()
        return self.state.running[id] != nil
    }

    /// The current configuration, including dynamic changes.
    private var configuration: LogCleanerConfiguration {
        var configuration = self.services.cleaning.withLock { $0 }
        configuration.threadCount = min(configuration.threadCount, Self.threadCountMax)
        return configuration
    }

    // MARK: - Selection

    private func lookLater(_ housekeeping: Housekeeping) {
        if let timer = self.state.timer { self.loop.cancel(timer) }
        self.state.timer = self.loop.schedule(after: max(self.configuration.backoff, Self.lookIntervalMin)) {
            self.state.timer = nil
            self.look(housekeeping)
        }
    }

    /// Starts compactions as long as threads are available.
    private func look(_ housekeeping: Housekeeping) {
        self.loop.assertInEventLoop()
        guard !self.state.isStopped else { return }
        let configuration = self.configuration
        if configuration.isEnabled, configuration.threadCount > 0 {
            let free = max(0, configuration.threadCount - self.state.running.count)
            let due = self.dueLogs(housekeeping)
            self.hasBacklog.store(due.count > free, ordering: .relaxed)
            for partition in due.prefix(free) { self.begin(partition, configuration, housekeeping) }
        }
        self.lookLater(housekeeping)
    }

    private func dueLogs(_ housekeeping: Housekeeping) -> [Partition] {
        var due: [(partition: Partition, ratio: Double)] = []
        var dirtyRatioMax = 0.0
        var delayMax: Int64 = 0
        var known: Set<TopicIDPartition> = []
        for partition in self.services.replicas.all where !self.store.isFailed(partition.id) {
            let id = partition.id
            if self.state.failures[id] != nil { known.insert(id) }
            if self.state.running[id] != nil || self.state.failures[id].map({ $0.retryAt > self.loop.now }) ?? false {
                continue
            }
            self.deleteExpiredSegments(of: partition, housekeeping)
            let time = self.loop.clock.wall
            guard partition.withState({ $0.log.prepareFirstBatchRead(now: time) == nil }) else {
                // The log waits for the next look, so that the storage loop does not wait for the disk.
                housekeeping.readAge(of: partition) { self.failed(partition, $0) }
                continue
            }
            do throws(LogError) {
                guard let need = try partition.compactionNeed(time: time) else { continue }
                dirtyRatioMax = max(dirtyRatioMax, need.dirtyRatio)
                delayMax = max(delayMax, need.delayMilliseconds)
                if need.isDue { due.append((partition, need.dirtyRatio)) }
            } catch {
                self.failed(partition, error)
            }
        }
        self.state.failures = self.state.failures.filter { known.contains($0.key) || $0.value.retryAt > self.loop.now }
        let now = self.loop.now
        let failing = Set(self.state.failures.keys)
        self.services.compaction.change { values in
            values.dirtyRatioMax = dirtyRatioMax
            values.delayMaxMilliseconds = delayMax
            values.lastLook = now
            values.failing = values.failing.filter { failing.contains($0.key) }
        }
        // Logs with equal dirty ratios are in the order of the replicas.
        return due.enumerated().sorted { ($1.element.ratio, $0.offset) < ($0.element.ratio, $1.offset) }
            .map(\.element.partition)
    }

    /// Applies retention to a compacted log. Segments that are merged with newer ones would take on their age.
    private func deleteExpiredSegments(of partition: Partition, _ housekeeping: Housekeeping) {
        if partition.hasExpiredSegmentsToCompact(time: self.loop.clock.wall) { housekeeping.retain(partition) }
    }

    // MARK: - Execution

    /// Flushes the log and writes the checkpoint file first. Otherwise, recovery would read the compacted segments
    /// again.
    private func begin(
        _ partition: Partition, _ configuration: LogCleanerConfiguration, _ housekeeping: Housekeeping
    ) {
        let run: Run
        do {
            run = Run(
                partition: partition, housekeeping: housekeeping, pool: try self.pool(configuration.threadCount),
                configuration: configuration, began: self.loop.now)
        } catch {
            self.services.log.error("cannot create threads for log compaction", ["error": LogValue("\(error)")])
            return
        }
        self.state.running[partition.id] = run
        run.pool.submit {
            do throws(LogError) {
                try partition.flush()
                self.loop.execute { self.prepare(run) }
            } catch {
                self.loop.execute { self.ended(run, error) }
            }
        }
    }

    private func prepare(_ run: Run) {
        guard !self.state.isStopped else { return }
        run.housekeeping.prepareCompaction(of: run.partition) { durableEnd in
            if let durableEnd {
                self.beginPass(run, durableEnd: durableEnd)
            } else {
                self.loop.execute { self.ended(run, nil) }
            }
        }
    }

    /// Blocks on the disk.
    private func beginPass(_ run: Run, durableEnd: Offset) {
        let threads = run.configuration.threadCount
        let memory = CompactionMemory(
            keyBytes: Int(clamping: run.configuration.dedupeBufferBytes / Int64(threads)),
            loadFactor: run.configuration.dedupeLoadFactor, bufferBytes: run.configuration.ioBufferBytes / threads)
        do throws(LogError) {
            let hasBegun = try run.partition.beginCompaction(
                durableEnd: durableEnd, memory: memory,
                secret: (self.services.seeds.next(), self.services.seeds.next()), time: self.loop.clock.wall)
            if hasBegun { self.submit(run) } else { self.loop.execute { self.ended(run, nil) } }
        } catch {
            self.loop.execute { self.ended(run, error) }
        }
    }

    /// Schedules the next step. Thread-safe.
    private func submit(_ run: Run) {
        run.pool.submit { self.step(run) }
    }

    private func step(_ run: Run) {
        let perSecond = run.configuration.bytesPerSecondMax
        // Several steps per second, so that the rate is steady.
        let bytes = perSecond / 4 >= Double(Self.stepBytesMax) ? Self.stepBytesMax : Int(max(0, perSecond / 4))
        let began = self.loop.clock.monotonic
        do throws(LogError) {
            switch try run.partition.compactFurther(bytesMax: max(bytes, Self.stepBytesMin)) {
            case .goesOn(let bytes, let isBehind):
                let now = self.loop.clock.monotonic
                let factor = isBehind || self.hasBacklog.load(ordering: .relaxed) ? 0 : run.configuration.pauseFactor
                let pause = Interval(nanoseconds: min(now - began, Self.stepTimeMax).nanoseconds * factor)
                let rest = max(pause, self.limit.withLock { $0.rest(after: bytes, perSecond: perSecond, now: now) })
                guard rest > .zero else { return self.submit(run) }
                self.loop.execute { _ = self.loop.schedule(after: rest) { self.submit(run) } }
            case .isFinished(let figures):
                self.loop.execute { self.finished(run, figures) }
            case .isOvertaken:
                self.loop.execute { self.ended(run, nil) }
            }
        } catch {
            self.loop.execute { self.ended(run, error) }
        }
    }

    private func finished(_ run: Run, _ figures: CompactionFigures) {
        let duration = self.loop.now - run.began
        self.services.compaction.change { values in
            values.compactions += 1
            values.bytesRead += figures.bytesRead
            values.bytesWritten += figures.bytesWritten
            values.last = figures
            values.lastDuration = duration
        }
        self.services.log.info(
            "compacted log",
            [
                "partition": LogValue(run.partition.topicPartition), "keys": LogValue(figures.keys),
                "read": LogValue(figures.bytesRead), "written": LogValue(figures.bytesWritten),
                "ms": LogValue(duration.milliseconds),
            ])
        self.ended(run, nil)
        // There may be more logs to compact, or the same one again if not all its keys fit into memory.
        self.look(run.housekeeping)
    }

    /// A compaction has ended. Applies the retention settings, which were suspended during the compaction.
    private func ended(_ run: Run, _ error: LogError?) {
        self.state.running[run.partition.id] = nil
        guard !self.state.isStopped else { return }
        if let error {
            self.failed(run.partition, error)
        } else {
            self.state.failures[run.partition.id] = nil
            self.services.compaction.change { $0.failing[run.partition.id] = nil }
        }
        guard self.services.replicas[run.partition.id] === run.partition, !self.store.isFailed(run.partition.id) else {
            return
        }
        run.housekeeping.retain(run.partition)
    }

    // MARK: - Failures

    /// Records a failure and delays the next compaction of the log, longer each time. An I/O error marks the log
    /// directory as failed. A full disk does not, because compaction does not make it worse.
    private func failed(_ partition: Partition, _ error: LogError) {
        let id = partition.id
        let count = (self.state.failures[id]?.count ?? 0) + 1
        let backoff = max(self.configuration.backoff, .seconds(1)).milliseconds
        let rest = min(.milliseconds(backoff << Int64(min(count - 1, 10))), Self.retryIntervalMax)
        self.state.failures[id] = Failure(count: count, retryAt: self.loop.now + rest)
        let size = partition.size
        self.services.compaction.change { values in
            values.failures += 1
            values.failing[id] = size
        }
        self.services.log.error(
            "cannot compact log",
            [
                "partition": LogValue(partition.topicPartition), "error": LogValue(error),
                "retry_ms": LogValue(rest.milliseconds),
            ])
        if error.code == .corruptBatch { partition.suspectDamage() }
        if error.code == .storage, !error.isDiskFull || partition.hasFailedLog {
            self.services.storageWork.failures.report(partition)
        }
    }

    private func pool(_ threadCount: Int) throws(SystemError) -> BlockingPool {
        if let pool = self.state.pool, self.state.poolThreadCount == threadCount || !self.state.running.isEmpty {
            return pool
        }
        self.state.pool?.stop()
        let pool: BlockingPool
        if let host = self.loop.clock.host {
            pool = BlockingPool(host: host)
        } else {
            pool = try BlockingPool(threadCount: threadCount, name: "cleaner", isBackground: true)
        }
        self.state.pool = pool
        self.state.poolThreadCount = threadCount
        return pool
    }
}
