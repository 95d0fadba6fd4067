import Assembly
import Core
import Messages
import Metadata
import Replicas
import Wire

/// Checks the log start offsets of one topic: only records that have expired or that a client has deleted are removed,
/// and a deletion is acknowledged only after the in-sync replicas have made it. The topic's configs must not change.
final class RetentionCheck: Check {
    private unowned let watch: ClusterWatch
    private let topic: String
    private let bytes: Int?
    private let milliseconds: Int64?
    /// Whether the records before a replica's local log are in the object store.
    private let isRemote: Bool
    /// The offset of each partition below which records may be removed.
    private var removable: [PartitionIndex: Offset] = [:]
    /// The batches that a replica took for committed before the committed log had them. A leader that still
    /// recovers from an unclean election may upload them and let them expire.
    private var unrecorded: [PartitionIndex: [BatchDigest]] = [:]
    /// The latest time that `readClock` has seen.
    private var latestTime = Timestamp(0)
    /// The clock of each node when it was last read. It may have run on until it jumped back.
    private var clocks: [NodeID: HostClock] = [:]
    /// Whether a clock has jumped forward, by which all records may look expired.
    private(set) var isBlind = false

    /// How long the records of a replica may stay after they have expired, when there are no faults.
    private static let graceMilliseconds: Int64 = 1000
    /// A last write that is less far in the future is reached while the cluster heals.
    private static let leadMillisecondsMax: Int64 = 60_000

    /// Adds itself to the checks of `watch`.
    init(_ topic: WorkloadTopic, watch: ClusterWatch) {
        self.watch = watch
        self.topic = topic.name
        self.bytes = topic.settings["retention.bytes"].flatMap { Int($0) }
        self.milliseconds = topic.settings["retention.ms"].flatMap { Int64($0) }
        self.isRemote = CloudConfigKey.needsObjectStore(topic.settings)
        for node in watch.cluster.nodes { self.clocks[node.id] = node.machine.clock }
        watch.add(self)
    }

    // MARK: - Retention

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        if case .ended(let node) = observation { self.readClock(of: node) }
        // A manifest can let records expire by the clock of a broker whose replica is not observed.
        if self.isRemote { for broker in self.watch.cluster.shape.brokers { self.readClock(of: broker.id) } }
        guard case .replica(let node, _, let now) = observation, now.name.topic == self.topic,
            let log = memory.logs[node]?[now.id], let committed = memory.committed[now.id]
        else { return }
        self.readClock(of: node)
        var removable = max(
            self.removable[now.name.partition] ?? 0, self.surplusEnd(of: log.batches, after: committed),
            memory.unobservedStarts[now.id] ?? 0)
        for batch in log.batches.batches[log.batches.index(after: committed.endOffset)...]
        where batch.endOffset <= now.highWatermark && self.unrecorded[now.name.partition]?.contains(batch) != true {
            self.unrecorded[now.name.partition, default: []].append(batch)
        }
        // The replica's own batches count too, because an unclean election may have given them up.
        func candidates(at offset: Offset) -> [BatchDigest] {
            let own = log.batches.batch(at: offset).map { [$0] } ?? []
            if let batch = committed.batch(at: offset) { return [batch] + own }
            let unrecorded = self.unrecorded[now.name.partition] ?? []
            return unrecorded.filter { $0.baseOffset <= offset && offset < $0.endOffset } + own
        }
        while let batch = candidates(at: removable).first(where: { self.hasExpired($0, at: self.latestTime) }),
            batch.endOffset <= max(committed.endOffset, now.highWatermark)
        {
            removable = batch.endOffset
        }
        self.removable[now.name.partition] = removable
        guard now.logStartOffset > removable else { return }
        throw Violation(
            .retainedRecords,
            "\(now.name) on node \(node) starts at \(now.logStartOffset), but the records from \(removable) on have "
                + "neither expired nor been deleted")
    }

    private func readClock(of node: NodeID) {
        let cluster = self.watch.cluster
        let now = self.time(on: node)
        let before = self.clocks.updateValue(cluster.node(node).machine.clock, forKey: node)
        let steady = before?.wall(at: cluster.world.now) ?? now
        if let milliseconds = self.milliseconds, now - steady > milliseconds { self.isBlind = true }
        self.latestTime = max(self.latestTime, now, steady)
    }

    private func time(on node: NodeID) -> Timestamp {
        self.watch.cluster.node(node).machine.clock.wall(at: self.watch.cluster.world.now)
    }

    private func hasExpired(_ batch: BatchDigest, at time: Timestamp) -> Bool {
        self.milliseconds.map { time - batch.timestamp > $0 } ?? false
    }

    /// The highest offset from which on a log still has `retention.bytes`.
    private func surplusEnd(of log: BatchList, after committed: BatchList) -> Offset {
        guard var missing = self.bytes else { return 0 }
        let remote = self.isRemote ? committed.batches[..<committed.index(after: log.startOffset)] : []
        for batch in (remote + log.batches).reversed() {
            missing -= batch.size
            if missing <= 0 { return batch.baseOffset }
        }
        return 0
    }

    /// Describes a running replica that has records although even its newest one has long expired; nil if there is none.
    var overdue: String? {
        let memory = self.watch.memory
        for node in self.watch.cluster.running {
            for now in (node.node?.replicas ?? []).map(\.figures) where now.name.topic == self.topic {
                // Only the leader lets records in the store expire, by its own clock and high watermark.
                // Below `min.insync.replicas`, its high watermark can stay behind that of a follower.
                let leader = memory.metadata.partition(now.id).flatMap { $0.hasLeader ? $0.leader : nil }
                let decider = self.isRemote ? leader ?? node.id : node.id
                let time = self.time(on: decider)
                // A segment also waits for the time of its last write, which may come from a clock that was far ahead.
                guard self.latestTime - time < Self.leadMillisecondsMax else { continue }
                let highWatermark = min(now.highWatermark, memory.replicas[decider]?[now.id]?.highWatermark ?? 0)
                guard now.logStartOffset < now.logEndOffset, highWatermark == now.logEndOffset,
                    let newest = memory.committed[now.id]?.batch(at: now.logEndOffset - 1),
                    self.hasExpired(newest, at: time - Self.graceMilliseconds)
                else { continue }
                return "\(now.name) on node \(node.id) keeps its expired records from \(now.logStartOffset) on"
            }
        }
        return nil
    }

    // MARK: - DeleteRecords

    /// Asks the leader to delete the records of a partition before `offset`, and checks the response.
    func delete(
        _ partition: TopicPartition, before offset: Offset, from client: SimulatedClient,
        completion: @escaping (ErrorCode) -> Void
    ) {
        let memory = self.watch.memory
        guard let topic = memory.metadata.topic(named: partition.topic), let state = topic[partition.partition],
            state.hasLeader
        else { return completion(.leaderNotAvailable) }
        let id = TopicIDPartition(topicID: topic.id, partition: partition.partition)
        self.removable[partition.partition] = max(self.removable[partition.partition] ?? 0, offset)
        var wanted = DeleteRecordsRequest.DeleteRecordsPartition()
        (wanted.partitionIndex, wanted.offset) = (partition.partition, offset)
        var entry = DeleteRecordsRequest.DeleteRecordsTopic()
        (entry.name, entry.partitions) = (partition.topic, [wanted])
        var request = DeleteRecordsRequest()
        (request.topics, request.timeoutMs) = ([entry], 3000)
        let before = self.membership(of: id)
        let call = DirectCall(request, from: client) { response in
            let error = response?.topics.first?.partitions.first?.errorCode ?? .networkException
            // A crash may undo a deletion, and a leader does not wait for replicas that it considers fenced.
            if error == .noError, before != nil, before == self.membership(of: id) {
                self.checkDeleted(id, before: offset, on: state.isr)
            }
            if error == .noError, memory.isCloud(id) { self.checkDeletedInStore(id, before: offset) }
            completion(error)
        }
        call.send(to: state.leader)
    }

    /// The partition epoch and the processes of the ISR; nil unless all of them are registered and know that epoch.
    private func membership(of id: TopicIDPartition) -> [Int]? {
        let memory = self.watch.memory
        guard let state = memory.metadata.partition(id),
            state.isr.allSatisfy({
                memory.isRegistered($0) && memory.replicas[$0]?[id]?.partitionEpoch == state.partitionEpoch
            })
        else { return nil }
        return [Int(state.partitionEpoch.rawValue)] + state.isr.map { self.watch.cluster.node($0).starts }
    }

    /// The next owner of a cloud partition knows only the log start of the manifest.
    private func checkDeletedInStore(_ id: TopicIDPartition, before offset: Offset) {
        let start = Result { try self.watch.store?.manifest(of: id)?.logStartOffset ?? 0 }
        guard case .success(let start) = start, start < offset else { return }
        self.watch.report(
            Violation(
                .deletedRecords,
                "the deletion of \(self.watch.memory.name(id)) before \(offset) was acknowledged, but its manifest starts "
                    + "at \(start)"))
    }

    private func checkDeleted(_ id: TopicIDPartition, before offset: Offset, on isr: [NodeID]) {
        for node in isr {
            guard let now = self.watch.memory.replicas[node]?[id], now.logStartOffset < offset else { continue }
            self.watch.report(
                Violation(
                    .deletedRecords,
                    "the deletion of \(now.name) before \(offset) was acknowledged, but node \(node) has the records "
                        + "from \(now.logStartOffset) on"))
        }
    }
}
