import ApusCore
import ClusterMetadata
import KafkaClient
import KafkaRecords
import Replicas
import Shares

/// A share group with the ledgers of its partitions, shared by its members.
final class SharingGroup {
    let id = "queue"
    let topics: [WorkloadTopic]
    let readsCommitted: Bool
    let hasPoison: Bool
    let deliveryCountMax: Int16
    let poison: PoisonJobs
    let context: WorkloadContext
    private var ledgers: [TopicPartition: ShareLedger] = [:]
    /// For each partition, all earlier records were handled.
    private var handledEnds: [TopicPartition: Offset] = [:]
    /// The epoch of each partition in which it was last seen, and since when at the latest.
    private var epochs: [TopicPartition: (epoch: LeaderEpoch, since: Instant)] = [:]

    init(topics: [WorkloadTopic], readsCommitted: Bool, forcesPoison: Bool, context: WorkloadContext) {
        self.topics = topics
        self.readsCommitted = readsCommitted
        self.context = context
        var random = context.random("poison jobs")
        // A ceiling charges a whole batch for each last attempt, and the group would not finish in time.
        self.hasPoison = forcesPoison || Bool.random(using: &random) && !context.cluster.shape.hasCeilings
        self.deliveryCountMax = self.hasPoison ? Int16.random(in: 2...5, using: &random) : 25
        self.poison = PoisonJobs(countMax: self.hasPoison ? 4 : 0, random: random)
        context.cluster.logReaders.append { [weak self] line in
            if let self { self.poison.read(line, now: self.context.world.now) }
        }
    }

    private var memory: ClusterMemory { self.context.watch.memory }

    /// Whether nothing can be expected of a partition, because a log that it depends on may have lost records.
    private func isExcused(_ partition: TopicPartition) -> Bool {
        [partition.topic, InternalTopic.shares, InternalTopic.offsets].contains(where: self.mayHaveLost)
    }

    private func mayHaveLost(_ topic: String) -> Bool {
        self.context.doomed.contains(topic) || self.context.mayHaveForgotten(topic)
    }

    /// Updates the ledger of a partition, and reports a violation.
    func note(_ partition: TopicPartition, _ change: (inout ShareLedger) throws(Violation) -> Void) {
        do throws(Violation) {
            try change(&self.ledgers[partition, default: ShareLedger("\(partition)")])
        } catch {
            if !self.isExcused(partition) { self.context.watch.report(error) }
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
                    offset: Offset($0), deliveryCount: range.deliveryCount, epoch: epoch,
                    requestedAt: requestedAt,
                    receivedAt: now)
            }
        }
        // The log of a halted or damaged leader is not observed, and may have the marker.
        let mayLackMarkers = self.memory.claimed[id] ?? 0 > self.memory.committedEnd(id)
        let undue = locks.first { lock in
            let isSent = delivery.batches.contains {
                ($0.header.baseOffset...$0.header.lastOffset).contains(lock.offset)
            }
            guard let batch = self.memory.committed[id]?.batch(at: lock.offset) else { return !isSent }
            return !isSent || !(self.isDue(batch, of: id) ?? mayLackMarkers)
        }
        if let undue, !self.mayHaveLost(delivery.partition.topic) {
            self.context.watch.report(
                Violation(
                    .servedCommitted, "\(delivery.partition) delivers \(undue.offset), which has no record to deliver"))
        }
        self.note(delivery.partition) { ledger throws(Violation) in
            for lock in locks { try ledger.received(lock) }
        }
        return locks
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
        guard ![InternalTopic.shares, InternalTopic.offsets].contains(where: self.context.isOutOfService) else {
            return nil
        }
        for topic in self.topics where !self.context.isOutOfService(topic.name) {
            for partition in topic.partitions where !self.isExcused(partition) {
                if let offset = self.firstUnhandled(of: partition) {
                    return "the share group lacks \(offset) of \(partition)"
                }
            }
        }
        return nil
    }

    private func isFinished(_ offset: Offset, of partition: TopicPartition) -> Bool {
        self.ledgers[partition]?.isHandled(offset) == true || self.poison.isGivenUp(offset, of: partition)
    }

    private func firstUnhandled(of partition: TopicPartition) -> Offset? {
        guard let id = self.memory.id(of: partition), let log = self.memory.committed[id] else { return nil }
        // A restart can set the log start back, but not a group that has passed the deleted records.
        var from = max(self.handledEnds[partition] ?? 0, self.memory.claimedStarts[id] ?? 0)
        if self.memory.mayCompact(id) {
            // Only the last record is sure to be there.
            guard !self.memory.mayDeleteTombstones(of: id) else { return nil }
            from = max(from, log.endOffset - 1)
        }
        for batch in log.batches[log.index(after: from)...] {
            guard let isDue = self.isDue(batch, of: id) else { return nil }
            let offsets = (max(from, batch.baseOffset).rawValue..<batch.endOffset.rawValue).lazy.map { Offset($0) }
            if isDue, let offset = offsets.first(where: { !self.isFinished($0, of: partition) }) {
                return offset
            }
            self.handledEnds[partition] = batch.endOffset
        }
        return nil
    }
}
