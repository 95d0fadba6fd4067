import Assembly
import Broker
import Core
import Metadata
import Replicas
import Wire

/// Keeps the committed batches of the coordinators' logs and of transactions, to tell which ids a later loss concerns.
final class LostBatches: Check {
    /// A committed batch.
    struct Entry {
        let digest: BatchDigest
        /// The bytes of its records; nil if they are unknown, or if it is a marker.
        var records: [UInt8]?

        func mayName(_ id: [UInt8]) -> Bool { self.records.map { $0.firstRange(of: id) != nil } ?? true }
    }

    private let cluster: SimulatedCluster
    private let memory: ClusterMemory
    private var entries: [TopicIDPartition: [Entry]] = [:]

    private static let coordinatorTopics = [InternalTopic.offsets, InternalTopic.transactions, InternalTopic.shares]

    init(_ watch: ClusterWatch) {
        self.cluster = watch.cluster
        self.memory = watch.memory
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .committed(let id, let from, let end) = observation, let log = memory.committed[id] else { return }
        let hasKeys = Self.coordinatorTopics.contains(memory.topicNames[id.topicID] ?? "")
        let records: [BatchDigest: [UInt8]] = hasKeys ? self.read(id, from: from, to: end) : [:]
        for batch in log.batches[log.index(after: from)...] where hasKeys || batch.isTransactional {
            self.entries[id, default: []].append(Entry(digest: batch, records: records[batch]))
        }
    }

    /// Whether a coordinator's log may have lost a record of an id.
    ///
    /// - Parameter stored: bytes that each of its records contains; by default the id.
    func concern(_ id: String, storedAs stored: [UInt8]? = nil, in topic: String) -> Bool {
        guard let image = self.memory.metadata.topic(named: topic), image.partitions.count > 0 else { return false }
        let index = CoordinatorKey.partition(of: id, count: image.partitions.count)
        let bytes = stored ?? Array(id.utf8)
        return self.mayHaveLost(TopicIDPartition(topicID: image.id, partition: index)) { $0.mayName(bytes) }
    }

    /// Whether a partition may have lost a record or a marker of one of these transactional producers.
    func concern(producers: Set<ProducerID>, in partition: TopicPartition) -> Bool {
        guard let id = self.memory.id(of: partition) else { return false }
        return self.mayHaveLost(id) { producers.contains($0.digest.producer) }
    }

    /// Whether a producer's marker in a partition, or a coordinator's record with its producer id, may be lost.
    func concern(transactionOf producer: ProducerID, in partition: TopicIDPartition) -> Bool {
        if self.mayHaveLost(partition, { $0.digest.producer == producer }) { return true }
        guard let log = self.memory.metadata.topic(named: InternalTopic.transactions) else { return false }
        let bytes = withUnsafeBytes(of: producer.rawValue.bigEndian) { Array($0) }
        return log.partitionIndexes.contains { index in
            self.mayHaveLost(TopicIDPartition(topicID: log.id, partition: index)) { $0.mayName(bytes) }
        }
    }

    /// Whether any of `offsets` is in a batch that matches, or in none of `entries`.
    static func mayMatch(_ offsets: Range<Offset>, among entries: [Entry], _ matches: (Entry) -> Bool) -> Bool {
        var next = offsets.lowerBound
        for entry in entries where offsets.overlaps(entry.digest.baseOffset..<entry.digest.endOffset) {
            if entry.digest.baseOffset > next || matches(entry) { return true }
            next = max(next, entry.digest.endOffset)
        }
        return next < offsets.upperBound
    }

    private func mayHaveLost(_ id: TopicIDPartition, _ matches: (Entry) -> Bool) -> Bool {
        var kept = self.entries[id] ?? []
        for fork in self.memory.forks[id] ?? [] where !fork.lost.isEmpty {
            if Self.mayMatch(fork.lost, among: kept.filter({ fork.givesUp($0.digest) }), matches) { return true }
            // They must not stand in for unobserved batches that a later election loses at the same offsets.
            kept.removeAll { fork.givesUp($0.digest) }
        }
        return false
    }

    /// The plain records that the leader can read.
    private func read(_ id: TopicIDPartition, from start: Offset, to end: Offset) -> [BatchDigest: [UInt8]] {
        guard let leader = self.memory.metadata.partition(id)?.leader,
            let node = self.cluster.nodes.first(where: { $0.id == leader }), node.host?.isHalted == false,
            !node.isRotten, let replica = node.node?.replica(id), replica.figures.highWatermark >= end
        else { return [:] }
        var records: [BatchDigest: [UInt8]] = [:]
        do {
            for batches in try ClusterWatch.stored(replica, from: start, to: end) {
                for batch in RecordBatchSequence(batches)
                where !batch.header.isControl && batch.header.compression == CompressionCodec.none {
                    records[BatchDigest(batch)] = batch.records.array
                }
            }
        } catch {
            // The disk fails, so these batches may name any id.
            return [:]
        }
        return records
    }
}
