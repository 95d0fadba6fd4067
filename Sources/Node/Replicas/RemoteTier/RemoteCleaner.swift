import Configuration
import Core
import Log
import Replication
import Synchronization
import System
import Wire

/// Compacts the remote segments of the partitions that this broker leads: one at a time, the dirtiest first.
final class RemoteCleaner: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.
    var configuration: LogCleanerConfiguration
    /// The scope of the running compaction's leader.
    private var running: CancellationScope?
    private var limit = ByteRateLimit()
    /// When the partitions whose compaction has failed are tried again.
    private var retries: [TopicIDPartition: Instant] = [:]

    private static let retryDelay = Interval.seconds(60)

    private final class Run: Sendable {
        let tier: RemoteTier
        let leader: TierLeader
        let began: Instant
        let compaction: Mutex<RemoteCompaction>

        init(_ ticket: RemoteCompaction.Ticket, memory: CompactionMemory, leader: TierLeader, tier: RemoteTier) {
            self.tier = tier
            self.leader = leader
            self.began = tier.loop.now
            let secret = (tier.services.seeds.next(), tier.services.seeds.next())
            self.compaction = Mutex(RemoteCompaction(ticket, memory: memory, secret: secret))
        }
    }

    init(layers: ConfigLayers) {
        self.configuration = LogCleanerConfiguration(layers)
    }

    /// Starts a compaction if one is due and none is running.
    func look(in tier: RemoteTier) {
        guard self.running?.isCancelled ?? true, self.configuration.isEnabled, self.configuration.threadCount > 0 else {
            return
        }
        let (now, time) = (tier.loop.now, tier.loop.clock.wall)
        self.retries = self.retries.filter { $0.value > now }
        var best: (leader: TierLeader, ticket: RemoteCompaction.Ticket)?
        for (id, leader) in tier.leaders.sorted(by: { $0.key < $1.key }) where self.retries[id] == nil {
            guard let manifest = leader.manifest, leader.purpose != .purge else { continue }
            let ticket = leader.partition.prepareCompaction(of: manifest, in: leader.epoch, time: time)
            if let ticket, ticket.dirtyRatio > best?.ticket.dirtyRatio ?? -1 { best = (leader, ticket) }
        }
        guard let (leader, ticket) = best else { return }
        let memory = CompactionMemory(
            keyBytes: Int(clamping: self.configuration.dedupeBufferBytes / Int64(self.configuration.threadCount)),
            loadFactor: self.configuration.dedupeLoadFactor)
        self.running = leader.scope
        leader.compactionBegins()
        self.download(Run(ticket, memory: memory, leader: leader, tier: tier))
    }

    private func download(_ run: Run) {
        let (tier, scope) = (run.tier, run.leader.scope)
        precondition(self.running === scope, "one compaction runs at a time")
        guard let need = run.compaction.withLock({ $0.need }) else { return self.finished(run) }
        guard run.leader.partition.logConfiguration.cleanupPolicy.contains(.compact) else {
            return self.running = nil
        }
        tier.objects.get(need.key, range: need.range, for: scope) { bytes in
            guard let bytes else { return self.failed(run, DamagedObject(key: need.key, reason: "it is missing")) }
            let count = bytes.count
            tier.offLoop(for: scope) {
                run.compaction.withLock { compaction in
                    Result { () throws(DamagedObject) in try compaction.take(bytes) }
                }
            } then: { result in
                let rest = self.limit.rest(
                    after: count, perSecond: self.configuration.bytesPerSecondMax, now: tier.loop.now)
                let goOn: @Sendable () -> Void = { tier.objects.after(rest, for: scope) { self.download(run) } }
                switch result {
                case .failure(let error): self.failed(run, error)
                case .success(nil): goOn()
                case .success(let replacement?):
                    run.leader.swap(replacement) { isSwapped in
                        if isSwapped { goOn() } else { self.running = nil }
                    }
                }
            }
        }
    }

    private func finished(_ run: Run) {
        let (figures, duration) = (run.compaction.withLock { $0.figures }, run.tier.loop.now - run.began)
        run.tier.services.compaction.change { values in
            values.compactions += 1
            values.bytesRead += figures.bytesRead
            values.bytesWritten += figures.bytesWritten
            (values.last, values.lastDuration) = (figures, duration)
        }
        run.tier.services.log.info(
            "compacted remote segments",
            [
                "partition": LogValue(run.leader.partition.topicPartition), "keys": LogValue(figures.keys),
                "read": LogValue(figures.bytesRead), "written": LogValue(figures.bytesWritten),
                "ms": LogValue(duration.milliseconds),
            ])
        run.tier.problems.report(nil, of: .compaction(run.leader.partition.id))
        self.running = nil
        self.look(in: run.tier)
    }

    private func failed(_ run: Run, _ error: DamagedObject) {
        let partition = run.leader.partition
        self.running = nil
        // Retention may have deleted the segment meanwhile.
        guard run.leader.manifest?.segments.contains(where: { $0.key(of: partition.id) == error.key }) == true else {
            return
        }
        self.retries[partition.id] = run.tier.loop.now + Self.retryDelay
        run.tier.services.compaction.change { $0.failures += 1 }
        run.tier.problems.report("cannot compact \(partition.topicPartition): \(error)", of: .compaction(partition.id))
    }
}
