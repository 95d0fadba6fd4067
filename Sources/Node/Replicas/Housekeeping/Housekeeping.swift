import Configuration
package import Core
import Log
import Replication
import Synchronization
package import System

/// Periodic work for all logs: checkpoints, flushes by time, retention, compaction, and ISR checks. The storage loop
/// selects the work, and a thread of each disk performs it. So a slow disk delays neither leader changes nor other disks.
package final class Housekeeping: Sendable {
    private let loop: EventLoop
    private let services: ReplicaServices
    private let store: LogStore
    private let cleaner: LogCleaner
    /// For each log directory, its checkpoints, retention and starts of compactions, which must not overlap.
    private let turns: [WorkInTurn]
    private let isStopped = Atomic(false)
    // Unsafe, all four: only the storage loop accesses them, in its timers and in functions that assert it.
    private nonisolated(unsafe) var lastCheckpoints = (points: [PartitionCheckpoint](), changes: 0)
    /// The indexes of the log directories whose checkpoint files lack `lastCheckpoints`.
    private nonisolated(unsafe) var checkpointsDue: Set<Int> = []
    /// The jobs that have not finished. They are not repeated meanwhile, which limits the queue of a disk that hangs.
    private nonisolated(unsafe) var pending: Set<Job> = []
    /// When the replicas with `flush.ms` were last flushed, or first checked.
    private nonisolated(unsafe) var lastFlushes: [TopicIDPartition: Instant] = [:]

    private enum Job: Hashable {
        case checkpoint(directory: Int)
        case retainAll(directory: Int)
        case retain(TopicIDPartition)
        case removeStrays(directory: Int)
        case readAge(TopicIDPartition)
    }

    package init(loop: EventLoop, services: ReplicaServices, store: LogStore) {
        self.loop = loop
        self.services = services
        self.store = store
        self.turns = services.storageWork.disks.map { WorkInTurn(pool: $0.upkeep) }
        self.cleaner = LogCleaner(loop: loop, services: services, store: store)
        for (place, disk) in zip(store.directories, services.storageWork.disks) {
            disk.writer.space.watch(place.directory, on: disk.upkeep, log: store.log)
        }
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
        self.repeating(every: Self.urgentRetentionInterval) {
            if self.services.storageWork.disks.contains(where: \.writer.isDiskFull) { self.retain() }
        }
        self.repeating(every: min(log.flushCheckInterval, Self.flushCheckIntervalMax)) { self.flushByTime() }
        self.repeating(every: log.producerExpirationCheckInterval) { self.expireProducers() }
        self.repeating(every: LogWriter.tickInterval) {
            for disk in self.services.storageWork.disks { disk.writer.tick() }
        }
        let relief = BinRelief(services: self.services, store: self.store)
        self.repeating(every: DiskSpace.measuringInterval) {
            relief.look()
            for disk in self.services.storageWork.disks { disk.writer.space.measureSoon() }
        }
        self.cleaner.start(self)
    }

    private static let intervalMin = Interval.milliseconds(10)
    /// While a disk refuses records.
    private static let urgentRetentionInterval = Interval.seconds(5)

    package func stop() {
        self.loop.assertInEventLoop()
        self.isStopped.store(true, ordering: .relaxed)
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
                guard !self.isStopped.load(ordering: .relaxed) else { return }
                work()
                self.repeating(every: interval, work)
            }
        }
    }

    private func submit(_ job: Job, in directory: Int, _ work: @escaping @Sendable () -> Void) {
        self.loop.assertInEventLoop()
        guard self.pending.insert(job).inserted else { return }
        self.turns[directory].perform {
            work()
            self.loop.execute { _ = self.pending.remove(job) }
        }
    }

    /// Writes the checkpoint files if the values have changed, so that an idle broker does not write to the disk.
    private func checkpoint() {
        let changes = self.services.replicas.changes + self.store.moveCount.load(ordering: .relaxed)
        let partitions = self.services.replicas.all
        let points = partitions.map(\.checkpoint) + self.store.allFutures.map(\.progress.checkpoint)
        if points != self.lastCheckpoints.points || changes != self.lastCheckpoints.changes {
            self.lastCheckpoints = (points, changes)
            self.checkpointsDue = Set(self.store.directories.indices)
        }
        for index in self.checkpointsDue.sorted()
        where !self.pending.contains(.checkpoint(directory: index)) && !self.store.isFailed(directory: index) {
            self.checkpointsDue.remove(index)
            let plan = self.store.planCheckpoints(of: partitions, in: index)
            self.submit(.checkpoint(directory: index), in: index) {
                if self.write(plan) == nil { self.loop.execute { _ = self.checkpointsDue.insert(index) } }
            }
        }
    }

    /// Returns what the checkpoint files contain; nil if they were not written. Blocks on the disk.
    private func write(_ plan: CheckpointPlan) -> [CheckpointPlan.Entry]? {
        do {
            return try self.store.writeCheckpoints(planned: plan)
        } catch {
            self.services.log.error("cannot write checkpoint files", ["error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
            return nil
        }
    }

    /// Deletes the expired segments of a log, and writes the checkpoint files of its log directory.
    ///
    /// - Parameter completion: gets the recovery point in the checkpoint file, on a thread that may block on the disk. It
    ///   gets nil, on any thread, if the file was not written or the log has left the directory.
    func prepareCompaction(of partition: Partition, completion: @escaping @Sendable (Offset?) -> Void) {
        self.loop.assertInEventLoop()
        guard let index = self.store.directoryIndex(of: partition.id) else { return completion(nil) }
        let plan = self.store.planCheckpoints(of: self.services.replicas.all, in: index)
        self.turns[index].perform {
            if partition.hasExpiredSegmentsToCompact(time: self.loop.clock.wall) {
                self.retainNow(partition, in: index)
            }
            let entry = self.write(plan)?.first { $0.name == partition.topicPartition }
            completion(self.isInService(partition, in: index) ? entry?.point.recoveryPoint : nil)
        }
    }

    /// Reads the age of a log's oldest dirty record, so that `compactionNeed` finds it in memory.
    ///
    /// - Parameter failed: called on the storage loop.
    func readAge(of partition: Partition, failed: @escaping @Sendable (LogError) -> Void) {
        guard let index = self.store.directoryIndex(of: partition.id) else { return }
        self.submit(.readAge(partition.id), in: index) {
            guard self.isInService(partition, in: index) else { return }
            do throws(LogError) {
                _ = try partition.compactionNeed(time: self.loop.clock.wall)
            } catch {
                self.loop.execute { if self.isInService(partition, in: index) { failed(error) } }
            }
        }
    }

    /// A log may be closed, deleted or moved while its work waits for the disk. Thread-safe.
    private func isInService(_ partition: Partition, in index: Int) -> Bool {
        !self.isStopped.load(ordering: .relaxed) && !partition.isRetired && !self.store.isFailed(directory: index)
            && self.store.directoryIndex(of: partition.id) == index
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

    private func removeStrays(before time: Timestamp, in index: Int) {
        guard !self.isStopped.load(ordering: .relaxed) else { return }
        do throws(LogError) {
            try self.store.removeStrays(before: time, in: index)
        } catch {
            self.services.log.error("cannot delete stray partition directories", ["error": LogValue(error)])
            self.services.storageWork.failures.report(nil)
        }
    }

    private func retain() {
        if let delay = self.services.configuration.log.strayDeleteDelay {
            let time: Timestamp = self.loop.clock.wall - delay.milliseconds
            for index in self.store.directories.indices {
                self.submit(.removeStrays(directory: index), in: index) { self.removeStrays(before: time, in: index) }
            }
        }
        let partitions = self.services.replicas.all.filter { !self.cleaner.isCompacting($0.id) }
        for (index, group) in self.store.byDirectory(partitions).enumerated() where !group.isEmpty {
            self.submit(.retainAll(directory: index), in: index) {
                for partition in group { self.retainNow(partition, in: index) }
            }
        }
    }

    /// Applies the retention settings to a log soon, and before its next compaction. No compaction of it may be running.
    func retain(_ partition: Partition) {
        guard let index = self.store.directoryIndex(of: partition.id) else { return }
        self.submit(.retain(partition.id), in: index) { self.retainNow(partition, in: index) }
    }

    private func retainNow(_ partition: Partition, in index: Int) {
        guard self.isInService(partition, in: index) else { return }
        guard self.services.storeAge.allows(.retention(isLocal: partition.storage == .local)) else { return }
        if let offsets = partition.expireTableHold(now: self.loop.clock.monotonic) {
            self.services.log.warn(
                "apus.table.hold.ms has passed, so retention and compaction may remove records that the table lacks; see 'apus tables'",
                [
                    "partition": LogValue(partition.topicPartition), "from": LogValue(offsets.lowerBound.rawValue),
                    "to": LogValue(offsets.upperBound.rawValue),
                ])
        }
        do throws(LogError) {
            let result = try partition.retain(now: self.loop.clock.monotonic, time: self.loop.clock.wall)
            try result.removable?.perform()
            if result.needsFlush { try partition.flush() }
            if result.deletedSegments > 0 {
                self.services.log.info(
                    "deleted old log segments",
                    ["partition": LogValue(partition.topicPartition), "segments": LogValue(result.deletedSegments)])
            }
        } catch {
            // An unavailable log is closed, or its failure has been reported.
            guard error.code != .unavailable, self.isInService(partition, in: index) else { return }
            self.services.log.error(
                "cannot apply retention",
                ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
            self.services.storageWork.failures.report(partition)
        }
    }
}
