import Broker
import Core
import Log
import Metadata
import Replicas
import System
import Tables

/// What a round finds at its start: the partitions whose logs have something for the table.
struct RoundPlan: Sendable {
    private(set) var round: TranslationRound
    private(set) var cursors: [PartitionCursor] = []
    /// In the order of `cursors`.
    private(set) var replicas: [Partition] = []
    private(set) var isMirror = false

    /// Takes the locks of the partitions, so it runs on the loop.
    init(_ job: TableJob, from state: TableState, schemaWait: TranslationRound.SchemaWait?) {
        self.round = TranslationRound(
            topic: job.table.name, hasRegistry: job.services.registry.isEnabled, schemaWait: schemaWait, now: job.now)
        // With a backlog, a round ends early. So each partition must be the first at times.
        var random = SeededRandom(seed: ~job.seed)
        for id in job.table.ids.shuffled(using: &random) {
            let start = state.positions[id.partition]
            guard let replica = job.services.tier.services.replicas[id], let source = replica.tableSource,
                var log = Self.log(of: source, from: start, job)
            else {
                self.round.noteUnready(id.partition)
                continue
            }
            let endOffset = self.round.endOffset(of: id.partition, stableOffset: source.stableOffset)
            var cursor = PartitionCursor(id.partition, from: start, to: endOffset, in: log)
            if let cut = cursor.cut {
                log.abortedStart = replica.startOfAbortedTransactions(spanning: cut.offset)
                cursor = PartitionCursor(id.partition, from: start, to: endOffset, in: log)
            }
            guard !cursor.isAtEnd || cursor.range != nil else { continue }
            self.cursors.append(cursor)
            self.replicas.append(replica)
            if source.isMirror { self.isMirror = true }
        }
    }

    /// Nil if a later leader has written `start`.
    private static func log(of source: Partition.TableSource, from start: TablePosition?, _ job: TableJob)
        -> PartitionCursor.Log?
    {
        let epochMax = start?.comparableEpochMax(plans: job.table.plans, leaderEpoch: source.leaderEpoch) ?? .unknown
        guard source.leaderEpoch >= min(start?.epoch ?? .unknown, epochMax) else { return nil }
        var ends: [LeaderEpoch: TablePosition] = [:]
        for epoch in start?.epochs ?? [] {
            // A log without records of the newest epochs ends with its last one.
            let last = source.epochs.epoch(of: source.offsets.upperBound) ?? epoch
            let end = source.epochs.end(of: min(epoch, last, epochMax), logEndOffset: source.offsets.upperBound)
            if end.endOffset >= 0 { ends[epoch] = TablePosition(offset: end.endOffset, epoch: end.epoch) }
        }
        var log = PartitionCursor.Log(leaderEpoch: source.leaderEpoch, offsets: source.offsets, epochEnds: ends)
        log.isMirror = source.isMirror
        log.plans = job.table.plans
        log.isCloud = job.table.isCloud
        log.compactedEnd = source.compactedEnd
        // The replica and the job learn of a new config at different times.
        log.hold = min(source.hold, job.table.config.hold ?? source.hold)
        log.holdChange = job.table.config.holdChange
        log.time = job.services.loop.clock.wall
        log.stableEnd = source.stableOffset
        let lastEpoch: LeaderEpoch? = source.epochs.epoch(of: source.highWatermark - 1)
        log.highWatermark = TablePosition(offset: source.highWatermark, epoch: lastEpoch ?? .unknown)
        log.allowsCuts = job.table.isUpgraded
        log.isKeyed = job.table.config.isKeyed
        return log
    }
}
