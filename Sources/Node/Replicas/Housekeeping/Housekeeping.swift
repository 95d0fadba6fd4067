package import ApusCore
import Configuration
package import EventLoop
import LogStorage
import Replication
import Synchronization
import Telemetry
import Tiering

/// Periodic work for all logs: checkpoints, flushes by time, retention, compaction, and ISR checks. Runs on the storage
/// loop, which may block on the disk.
package final class Housekeeping: Sendable {
    private let loop: EventLoop
    private let services: ReplicaServices
    private let store: LogStore
    private let cleaner: LogCleaner
    // Unsafe, all three: only the storage loop accesses them, in its timers and in functions that assert it.
    private nonisolated(unsafe) var lastCheckpoints = (
        partitions: [Partition](), points: [PartitionCheckpoint](), changes: 0
    )
    /// When the replicas with `flush.ms` were last flushed, or first checked.
    private nonisolated(unsafe) var lastFlushes: [TopicIDPartition: Instant] = [:]
    private nonisolated(unsafe) var isStopped = false

    package init(loop: EventLoop, services: ReplicaServices, store: LogStore) {
        self.loop = loop
        self.services = services
        self.store = store
        self.cleaner = LogCleaner(loop: loop, services: services, store: store)
    }

    package func start() {
        let replication = self.services.configuration.replication
        let log = self.services.configuration.log
        // All checkpoint files are written together, at the shortest of the configured intervals.
        let checkpointInterval = min(
            replication.highWatermarkCheckpointInterval, log.recoveryCheckpointInterval,
            log.startOffsetCheckpointInterval)
        self.repeating(every: checkpointInterval) { self.checkpoint() }
        self.repeating(every: Interval(nanoseconds: replication.lagTimeMax.nanoseconds / 2)) { self.tick() }
        self.repeating(after: log.initialTaskDelay, every: log.retentionCheckInterval) { self.retain() }
        self.repeating(every: min(log.flushCheckInterval, Self.flushCheckIntervalMax)) { self.flushByTime() }
        self.repeating(every: log.producerExpirationCheckInterval) { self.expireProducers() }
        self.repeating(every: PageCache.divisionInterval) { self.services.storageWork.pageCache.divideSoon() }
        self.cleaner.start(self)
    }

    private static let intervalMin = Interval.milliseconds(10)

    package func stop() {
        self.loop.assertInEventLoop()
        self.isStopped = true
        self.cleaner.stop()
    }

    /// Calls `work` on the storage loop until `stop`. Thread-safe.
    ///
    /// - Parameters:
    ///   - delay: the time before the first execution; `interval` if it is nil.
    ///   - interval: the time between two executions. Intervals below 10 ms are extended, because most of them are
    ///     configured and may be 0.
    package func repeating(
        after delay: Interval? = nil, every interval: Interval, _ work: @escaping @Sendable () -> Void
    ) {
        let interval = max(interval, Self.intervalMin)
        self.loop.execute {
            _ = self.loop.schedule(after: delay ?? interval) {
                guard !self.isStopped else { return }
                work()
                self.repeating(every: interval, work)
            }
        }
    }

    /// Writes the checkpoint files if the values have changed, so that an idle broker does not write to the disk.
    func checkpoint() {
        self.loop.assertInEventLoop()
        let changes = self.services.replicas.changes + self.store.moveCount.load(ordering: .relaxed)
        let partitions = self.services.replicas.all
        let points = partitions.map(\.checkpoint) + self.store.allFutures.map(\.progress.checkpoint)
        let last = self.lastCheckpoints
        guard points != last.points || changes != last.changes else { return }
        do {
            try self.store.writeCheckpoints(partitions)
            self.lastCheckpoints = (partitions, points, changes)
        } catch {
            self.services.log.error("cannot write checkpoint files", ["error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
        }
    }

    /// The recovery point of a log in the checkpoint file.
    func checkpointedRecoveryPoint(of id: TopicIDPartition) -> Offset {
        self.loop.assertInEventLoop()
        return self.lastCheckpoints.partitions.firstIndex { $0.id == id }
            .map { self.lastCheckpoints.points[$0].recoveryPoint } ?? 0
    }

    /// The maximum delay of a flush by `flush.ms`. Kafka's default for `log.flush.scheduler.interval.ms` is never,
    /// which would disable `flush.ms`.
    private static let flushCheckIntervalMax = Interval.milliseconds(500)

    /// Flushes the logs whose last flush is longer ago than their topic's `flush.ms`, on threads that may block on the
    /// disk.
    private func flushByTime() {
        let now = self.loop.now
        var flushed: [TopicIDPartition: Instant] = [:]
        for (partition, interval) in self.services.replicas.flushedByTime where !self.store.isFailed(partition.id) {
            let last = self.lastFlushes[partition.id] ?? now
            flushed[partition.id] = last
            guard now >= last + interval else { continue }
            flushed[partition.id] = now
            if partition.hasUnflushedRecords { self.services.storageWork.flush(partition) }
        }
        self.lastFlushes = flushed
    }

    private func tick() {
        for partition in self.services.replicas.all { partition.tick(now: self.loop.now) }
        self.countProducers()
    }

    private func countProducers() {
        let tally = self.services.producerTally
        tally.recounted(self.services.replicas.all.reduce(0) { $0 + $1.producerCount })
        let refusals = tally.takeRefusals()
        guard refusals > 0, let fullest = self.services.replicas.all.max(by: { $0.producerCount < $1.producerCount })
        else { return }
        self.services.log.warn(
            "refused new producers, because there are too many; let clients reuse their producers, lower "
                + "producer.id.expiration.ms, or raise apus.producers.per.partition.max or apus.producers.per.broker.max",
            [
                "batches": LogValue(refusals), "producers": LogValue(tally.total),
                "fullestPartition": LogValue(fullest.topicPartition), "itsProducers": LogValue(fullest.producerCount),
            ])
    }

    /// Removes producers that have written nothing for `producer.id.expiration.ms`.
    private func expireProducers() {
        let time = self.loop.clock.wall
        for partition in self.services.replicas.all { partition.expireProducers(now: time) }
        self.countProducers()
    }

    private func retain() {
        if let delay = self.services.configuration.log.strayDeleteDelay {
            do throws(LogError) {
                try self.store.removeStrays(before: self.loop.clock.wall - delay.milliseconds)
            } catch {
                self.services.log.error("cannot delete stray partition directories", ["error": LogValue(error)])
                self.services.storageWork.failures.report(nil)
            }
        }
        for partition in self.services.replicas.all
        where !self.store.isFailed(partition.id) && !self.cleaner.isCompacting(partition.id) {
            self.retain(partition)
        }
    }

    /// Applies the retention settings to a log, unless it is being compacted.
    func retain(_ partition: Partition) {
        self.loop.assertInEventLoop()
        guard self.services.storeAge.allows(.retention(partition.storage)) else { return }
        do {
            let result = try partition.retain(now: self.loop.now, time: self.loop.clock.wall)
            try result.removable?.perform()
            if result.needsFlush { try self.services.storageWork.flushNow(partition) }
            if result.deletedSegments > 0 {
                self.services.log.info(
                    "deleted old log segments",
                    ["partition": LogValue(partition.topicPartition), "segments": LogValue(result.deletedSegments)])
            }
        } catch {
            self.services.log.error(
                "cannot apply retention",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
            self.services.storageWork.failures.report(partition)
        }
    }
}
