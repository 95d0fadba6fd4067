package import Broker
import Configuration
import Core
import Log
package import Metadata
package import Replicas
import Replication
package import Schemas
package import Serving
import Synchronization
package import System
import Tables

/// Writes the partitions that this broker leads to their tables. Without a table it has no timer and no memory.
package final class TableWriter: NodeComponent, @unchecked Sendable {
    // Unchecked: only the loop accesses the mutable state, and `abandon` after the loop has stopped.

    private let services: TableJob.Services
    private var schedule: TranslationSchedule
    private var random: SeededRandom
    private var led: [TopicID: TableJob.Table] = [:]
    private var jobs: [TopicID: TableJob] = [:]
    private var memories: [TopicID: RoundDriver.Memory] = [:]
    /// The topics with a table; nil before the first metadata.
    private let names = Mutex<[String]?>(nil)
    private var timer: TimerID?
    private var reportAt = Instant(nanoseconds: 0)
    private var isStopped = false

    private static let reportInterval = Interval.milliseconds(500)
    /// A job takes up to about this much. One always runs.
    private static let memoryBytesPerJob = 150 << 20
    /// Further tables take turns. A node with little memory runs fewer jobs.
    private static let jobsMax = 4

    package init(
        _ tables: TableService, tier: RemoteTier, coldReads: ColdReads, registry: RegistryService,
        catalog: SchemaCatalog, access: AccessControl, platform: NodePlatform, metrics: MetricRegistry, seed: UInt64
    ) {
        var random = SeededRandom(seed: seed)
        let hash = KeyHash(secret: (random.next(), random.next()))
        let memory = tier.services.configuration.memory
        self.services = TableJob.Services(
            tables: tables, tier: tier, coldReads: coldReads, registry: registry, catalog: catalog, access: access,
            loop: platform.largeRequests, pool: platform.tables,
            keys: KeyIndex(hash: hash, bytesMax: memory[.tableKeys]),
            records: metrics.counter(
                "apus_table_translated_records_total", "Records that this broker has committed to tables."),
            errorRows: metrics.counter(
                "apus_table_error_rows_total", "Records that this broker has committed to tables with _kafka_error."),
            readBytes: metrics.counter(
                "apus_table_translated_bytes_total", "Bytes of logs that this broker has read for tables."),
            writtenBytes: metrics.counter(
                "apus_table_written_bytes_total", "Bytes of Parquet files that this broker has written, with merges."))
        self.schedule = TranslationSchedule(
            runningMax: min(max(memory.remainingBytes / Self.memoryBytesPerJob, 1), Self.jobsMax))
        self.random = random
    }

    package func replicasUpdated(_ publication: MetadataPublication) {
        let (image, delta) = (publication.image, publication.delta)
        let former: [String]? = self.names.withLock { $0 }
        guard former?.isEmpty != true || publication.configuresTables else { return }
        let isChanged = former == nil || !delta.changedConfigurations.isEmpty
        let names: [String] = isChanged ? image.tableTopics.map(\.name) : (former ?? [])
        self.names.withLock { $0 = names }
        guard !names.isEmpty || former?.isEmpty == false else { return }
        self.services.loop.execute { self.follow(names, in: image) }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.services.loop.execute {
            self.abandon()
            completion()
        }
    }

    package func abandon() {
        self.isStopped = true
        for job in self.jobs.values { job.cancel() }
        self.jobs = [:]
    }

    private func follow(_ names: [String], in image: MetadataImage) {
        let localID = self.services.tier.services.configuration.nodeID
        let hasRegistry = self.services.registry.isEnabled || image.topic(named: InternalTopic.schemas) != nil
        let isUpgraded = image.isUpgraded
        var led: [TopicID: TableJob.Table] = [:]
        for name in names {
            guard let topic = image.topic(named: name) else { continue }
            let partitions: [PartitionIndex] = topic.partitionIndexes.filter { topic[$0]?.leader == localID }
            guard !partitions.isEmpty else { continue }
            led[topic.id] = TableJob.Table(
                id: topic.id, name: name, config: image.tableConfig(ofTopic: name), partitions: partitions,
                hasRegistry: hasRegistry, partitionCount: topic.partitions.count,
                plans: image.isCloudTopic(name) ? [] : image.quorumLineage.plans, isCloud: image.isCloudTopic(name),
                isUpgraded: isUpgraded)
        }
        guard led != self.led else { return }
        for topic in Set(led.keys).union(self.led.keys).sorted() where led[topic] != self.led[topic] {
            self.jobs.removeValue(forKey: topic)?.cancel()
            self.memories[topic] = nil
            if let table = led[topic] {
                self.schedule.lead(topic, lag: table.config.lag, now: self.services.loop.now)
            } else {
                self.schedule.remove(topic)
                self.services.tables.note(nil, of: topic)
            }
        }
        self.services.keys.keep(partitions: Set(led.values.flatMap(\.ids)))
        self.led = led
        self.proceed()
    }

    private func proceed() {
        let loop = self.services.loop
        if let timer = self.timer.take() { loop.cancel(timer) }
        guard !self.isStopped, !self.led.isEmpty else { return }
        while let next = self.schedule.begin(now: loop.now) { self.start(next.job, of: next.topic) }
        if loop.now >= self.reportAt { self.report(now: loop.now) }
        self.timer = loop.schedule(at: min(self.schedule.deadline ?? self.reportAt, self.reportAt)) { [weak self] in
            self?.proceed()
        }
    }

    private func start(_ kind: TranslationSchedule.Job, of topic: TopicID) {
        guard let table = self.led[topic] else { preconditionFailure("the schedule has only the tables that are led") }
        let job = TableJob(table, self.services, seed: self.random.next()) { [weak self] outcome, cause in
            guard let self else { return }
            self.jobs[topic] = nil
            self.schedule.ended(topic, outcome, cause: cause, now: self.services.loop.now)
            self.proceed()
        }
        self.jobs[topic] = job
        switch kind {
        case .merge: FileMerge.start(job)
        case .round:
            let memory = self.memories[topic] ?? RoundDriver.Memory()
            self.memories[topic] = memory
            RoundDriver.start(job, memory: memory)
        }
    }

    private func report(now: Instant) {
        self.reportAt = now + Self.reportInterval
        let summaries = self.services.tables.summaries
        // What stops the running jobs also stops the tables that wait for their turn.
        let stall = self.jobs.values.compactMap { $0.stall(at: now) }.min()
        for (topic, table) in self.led {
            if let key = summaries[topic]?.rebuiltKey, summaries[topic]?.positions[table.partitions[0]] == nil {
                self.schedule.noteRebuild(of: topic, key: key, now: now)
            }
            var lagRecords: Int64 = 0
            for id in table.ids {
                guard let log = self.services.tier.services.replicas[id]?.leaderBounds(.lastStable)?.log else {
                    continue
                }
                let position = max(summaries[topic]?.positions[id.partition]?.offset ?? 0, log.startOffset)
                let count: Int64 = log.endOffset - position
                lagRecords = lagRecords.addingClamped(max(count, 0))
            }
            guard var progress = self.schedule.progress(of: topic, lagRecords: lagRecords, now: now) else {
                continue
            }
            if let stall, progress.lag > table.config.lag { progress.cause = stall }
            self.services.tables.note(progress, of: topic)
        }
    }
}
