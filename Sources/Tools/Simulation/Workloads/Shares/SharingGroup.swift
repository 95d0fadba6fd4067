import Chaos
import Client
import Coordination
import Core
import Metadata
import Replicas
import Wire

/// A share group with the ledgers of its partitions, shared by its members.
final class SharingGroup {
    let id = JobLedger.group
    let topics: [WorkloadTopic]
    let readsCommitted: Bool
    let hasPoison: Bool
    /// Whether nothing but poison ends a worker or lets a lock run out.
    let failsOnlyOfPoison: Bool
    let deliveryCountMax: Int16
    /// The pause after the first release; zero for none.
    let backoff: Interval
    /// Whether the operator sends kept jobs back, so that a worker must finish each job. Otherwise it discards them.
    let sendsJobsBack: Bool
    let poison: PoisonJobs
    /// Nil if the group has no dead letters.
    let jobs: JobLedger?
    let context: WorkloadContext
    private var ledgers: [TopicPartition: ShareLedger] = [:]
    /// For each partition, all earlier records were handled. A further loss ends that.
    private var handled: [TopicPartition: (end: Offset, losses: [Range<Offset>])] = [:]
    /// The epoch of each partition in which it was last seen, and since when at the latest.
    private var epochs: [TopicPartition: (epoch: LeaderEpoch, since: Instant)] = [:]

    /// A connection may need this long to notice that its link works again.
    private static let recovery = Interval.seconds(30)
    /// Members have moved to a new leader within this time.
    private static let handover = Interval.seconds(6)

    init(topics: [WorkloadTopic], readsCommitted: Bool, forcesPoison: Bool, jobs: JobLedger?, context: WorkloadContext)
    {
        self.jobs = jobs
        self.topics = topics
        self.readsCommitted = readsCommitted
        self.context = context
        self.failsOnlyOfPoison = forcesPoison
        var random = context.random("poison jobs")
        // A ceiling charges a whole batch for each last attempt, and the group would not finish in time.
        self.hasPoison = forcesPoison || Bool.random(using: &random) && !context.cluster.shape.hasCeilings
        let limit: Int16 = self.hasPoison ? Int16.random(in: 2...5, using: &random) : 25
        self.deliveryCountMax = jobs?.deliveryCountMax ?? limit
        var choices = context.random("share retries")
        // The default pauses would outlast the run before the 25th delivery.
        let backoffs: [Int64] = self.hasPoison ? [0, 100, 1000, 1000] : [0, 100]
        let backoff = Interval.milliseconds(backoffs[Int.random(in: backoffs.indices, using: &choices)])
        self.backoff = jobs?.backoff ?? backoff
        let sendsJobsBack = Bool.random(using: &choices)
        self.sendsJobsBack = self.hasPoison ? sendsJobsBack && !forcesPoison && jobs == nil : false
        self.poison = PoisonJobs(countMax: self.hasPoison ? 4 : 0, random: random)
        context.cluster.logReaders.append { [weak self] line in
            if let self { self.poison.read(line, now: self.context.world.now, isDisturbed: { self.isDisturbed }) }
        }
    }

    private var memory: ClusterMemory { self.context.watch.memory }

    /// Whether a fault, a ceiling or a change of leaders can have ended an attempt.
    private var isDisturbed: Bool {
        let cluster = self.context.cluster
        let now = self.context.world.now
        guard !cluster.shape.hasCeilings, cluster.running.count == cluster.nodes.count,
            cluster.disturbances.unhealed(at: now, recovery: Self.recovery).isEmpty
        else { return true }
        for partition in self.topics.flatMap(\.partitions) {
            guard self.watchLeader(of: partition) != nil, let seen = self.epochs[partition] else { return true }
            if seen.epoch > 0, now - seen.since < Self.handover { return true }
        }
        return false
    }

    var hasLostAnyState: Bool { self.topics.flatMap(\.partitions).contains { self.hasLostState(of: $0) } }

    /// Whether a coordinator has lost records of the group, or of its state for the partition's topic.
    private func hasLostState(of partition: TopicPartition) -> Bool {
        let lost = self.context.lostBatches
        // The group then initializes its partitions again.
        if lost.concern(self.id, in: InternalTopic.offsets) { return true }
        guard let id = self.memory.id(of: partition) else { return false }
        let key = SharePartitionKey(group: ExactText(self.id), partition: id)
        let topic: [UInt8] = withUnsafeBytes(of: id.topicID.uuid.low.bigEndian) { Array($0) }
        return lost.concern(key.coordinatorKey, storedAs: topic, in: InternalTopic.shares)
    }

    /// Whether an unclean election has lost a record, or its topic is being deleted.
    private func isLost(_ record: ShareLedger.Record, of partition: TopicPartition) -> Bool {
        if self.context.doomed.contains(partition.topic) { return true }
        guard let id = self.memory.id(of: partition) else { return false }
        let batch = BatchDigest(baseOffset: record.offset, endOffset: record.offset + 1, epoch: record.epoch, bytes: 0)
        return self.memory.hasLost(batch.baseOffset..<batch.endOffset, of: id) && self.memory.isGivenUp(batch, of: id)
    }

    /// Whether the report of an election between `epoch` and a delivery begins at or before its offset.
    private func isMovedBack(_ lock: ShareLedger.Lock, of id: TopicIDPartition, since epoch: LeaderEpoch) -> Bool {
        self.memory.metadata.lossReports.all.contains { report in
            guard report.partition == id, epoch < report.leaderEpoch, report.leaderEpoch <= lock.epoch ?? epoch else {
                return false
            }
            // The coordinator may have read it before any replica returned.
            var first = report
            for index in first.replicas.indices {
                first.replicas[index].hasReturned = false
                first.replicas[index].tail = nil
            }
            return [first, report].compactMap(\.rereadOffset).contains { $0 <= lock.offset }
        }
    }

    /// Updates the ledger of a partition, and reports a violation.
    func note(
        _ record: ShareLedger.Record, of partition: TopicPartition,
        _ change: (inout ShareLedger) throws(Violation) -> Void
    ) {
        let backoff = self.backoff
        do throws(Violation) {
            try change(&self.ledgers[partition, default: ShareLedger("\(partition)", backoff: backoff)])
        } catch {
            if !self.hasLostState(of: partition), !self.isLost(record, of: partition) {
                self.context.watch.report(error)
            }
        }
    }

    // MARK: - Deliveries

    /// Checks a delivery, and returns a lock for each of its offsets.
    func locks(of delivery: ShareDelivery, requestedAt: Instant) -> [ShareLedger.Lock] {
        let epoch = self.epoch(of: delivery, since: requestedAt)
        let now = self.context.world.now
        guard let id = self.memory.id(of: delivery.partition) else { return [] }
        for batch in delivery.batches where !self.memory.mayCompact(id) {
            self.context.watch.tell(
                .served(ServedBatch(partition: id, batch: BatchDigest(batch), highWatermark: batch.header.nextOffset)))
        }
        let locks = delivery.acquired.flatMap { range in
            (range.firstOffset.rawValue...range.lastOffset.rawValue).map {
                ShareLedger.Lock(
                    record: Self.record(at: Offset($0), in: delivery), deliveryCount: range.deliveryCount, epoch: epoch,
                    requestedAt: requestedAt,
                    receivedAt: now)
            }
        }
        // The log of a halted or damaged leader is not observed, and may have the marker.
        let mayLackMarkers = self.memory.claimed[id] ?? 0 > self.memory.committedEnd(id)
        let undue = locks.first { lock in
            guard !self.isLost(lock.record, of: delivery.partition) else { return false }
            let isSent = delivery.batches.contains {
                ($0.header.baseOffset...$0.header.lastOffset).contains(lock.offset)
            }
            guard let batch = self.memory.committed[id]?.batch(at: lock.offset) else { return !isSent }
            return !isSent || !(self.isDue(batch, of: id) ?? mayLackMarkers)
        }
        if let undue {
            self.context.watch.report(
                Violation(
                    .servedCommitted, "\(delivery.partition) delivers \(undue.offset), which has no record to deliver"))
        }
        for lock in locks {
            self.note(lock.record, of: delivery.partition) { ledger throws(Violation) in
                try ledger.received(lock) { self.isMovedBack(lock, of: id, since: $0) }
            }
        }
        return locks
    }

    private static func record(at offset: Offset, in delivery: ShareDelivery) -> ShareLedger.Record {
        let batch = delivery.batches.first { $0.header.baseOffset <= offset && offset < $0.header.nextOffset }
        return ShareLedger.Record(offset: offset, epoch: batch?.header.leaderEpoch ?? LeaderEpoch.unknown)
    }

    /// Notes since when the leaders lead. The first fetches of a new leader are those that show what it has forgotten.
    func watchLeaders() {
        for partition in self.topics.flatMap(\.partitions) { self.watchLeader(of: partition) }
    }

    /// Returns the leader, if it knows that it leads in the committed epoch.
    @discardableResult
    private func watchLeader(of partition: TopicPartition) -> NodeID? {
        guard let state = self.memory.metadata.partition(partition), let id = self.memory.id(of: partition),
            self.memory.replicas[state.leader]?[id]?.leaderEpoch == state.leaderEpoch
        else { return nil }
        if self.epochs[partition]?.epoch != state.leaderEpoch {
            self.epochs[partition] = (state.leaderEpoch, self.context.world.now)
        }
        return state.leader
    }

    /// The committed leader epoch, if the broker of a delivery has been its leader since before the fetch.
    private func epoch(of delivery: ShareDelivery, since requestedAt: Instant) -> LeaderEpoch? {
        guard self.watchLeader(of: delivery.partition) == delivery.node else { return nil }
        return self.epochs[delivery.partition].flatMap { $0.since <= requestedAt ? $0.epoch : nil }
    }

    /// Whether the group must get the records of a committed batch; nil while no marker of theirs is known.
    private func isDue(_ batch: BatchDigest, of id: TopicIDPartition) -> Bool? {
        guard batch.isTransactional, !batch.isMarker, self.readsCommitted else { return !batch.isMarker }
        guard let log = self.memory.committed[id] else { return nil }
        return log.batches[log.index(after: batch.baseOffset)...].first { $0.isMarker && $0.producer == batch.producer }
            .map { !$0.isAbort }
    }

    // MARK: - The end

    /// A committed record that no member has handled; nil if there is none, or if the group cannot work.
    var unhandled: String? {
        guard ![InternalTopic.shares, InternalTopic.offsets].contains(where: self.context.isOutOfService)
        else {
            return nil
        }
        for topic in self.topics where !self.context.isOutOfService(topic.name) {
            for partition in topic.partitions where !self.context.doomed.contains(topic.name) {
                if let offset = self.firstUnhandled(of: partition), !self.hasLostState(of: partition) {
                    return "the share group lacks \(offset) of \(partition)"
                }
            }
        }
        return nil
    }

    private func isFinished(_ record: ShareLedger.Record, of partition: TopicPartition) -> Bool {
        if self.ledgers[partition]?.isHandled(record) == true || self.isLost(record, of: partition) { return true }
        guard !self.sendsJobsBack, self.poison.isGivenUp(record.offset, of: partition) else { return false }
        // Deliveries whose response was lost also count towards the limit, and can use up the low one of poison.
        let seen = self.ledgers[partition]?.deliveryCount(of: record) ?? 0
        return self.hasPoison || seen > self.deliveryCountMax / 2
    }

    private func firstUnhandled(of partition: TopicPartition) -> Offset? {
        guard let id = self.memory.id(of: partition), let log = self.memory.committed[id] else { return nil }
        let losses = self.memory.losses(of: id)
        if self.handled[partition]?.losses != losses { self.handled[partition] = nil }
        // A restart can set the log start back, but not a group that has passed the deleted records.
        var from = max(self.handled[partition]?.end ?? 0, self.memory.claimedStarts[id] ?? 0)
        if self.memory.mayCompact(id) {
            // Only the last record is sure to be there, unless it was compacted in favour of a lost one.
            let isLastBeforeLoss = (self.memory.forks[id] ?? []).contains { fork in
                !fork.isCut && !fork.lost.isEmpty && fork.lost.upperBound > log.endOffset
                    && log.batches.last.map { $0.epoch < fork.epoch } == true
            }
            guard !self.memory.mayDeleteTombstones(of: id), !isLastBeforeLoss else { return nil }
            from = max(from, log.endOffset - 1)
        }
        for batch in log.batches[log.index(after: from)...] {
            guard let isDue = self.isDue(batch, of: id) else { return nil }
            let offsets = (max(from, batch.baseOffset).rawValue..<batch.endOffset.rawValue).lazy.map { Offset($0) }
            if isDue,
                let offset = offsets.first(where: {
                    !self.isFinished(ShareLedger.Record(offset: $0, epoch: batch.epoch), of: partition)
                })
            {
                return offset
            }
            self.handled[partition] = (batch.endOffset, losses)
        }
        return nil
    }
}
