import Assembly
import Core
import Log
import Metadata
import Replicas
import Wire

// Replicas compact their logs at different times, so the stored bytes of a compacted topic differ. Instead, every replica
// must have the newest record of each key.
extension ClusterWatch {
    /// Adds records that were just committed, and that no replica can have compacted yet.
    func keepRecords(of partition: Partition, from start: Offset, to end: Offset) {
        self.keepRecords(of: partition.id) { try Self.stored(partition, from: start, to: end) }
    }

    func keepRecords(of id: TopicIDPartition, read: () throws -> [ByteSlice]) {
        let (isCompacted, hasTable) = (self.memory.isCompacted(id), self.memory.hasTable(id))
        guard isCompacted || hasTable else { return }
        do {
            for batches in try read() {
                if isCompacted { try self.memory.keyed[id, default: KeyedLog()].append(batches) }
                if hasTable { try self.memory.ledgers[id, default: RecordLedger()].append(batches) }
            }
        } catch {
            // The disk fails, so these records become a gap.
            return
        }
    }

    /// Compares the log of a replica with all records that were committed.
    func compareRecords(of partition: Partition, _ now: PartitionFigures, of node: NodeID) {
        guard self.memory.committed[now.id] != nil, let keyed = self.memory.keyed[now.id] else { return }
        // What is compacted is committed, also if the replica does not know the high watermark yet.
        let end = max(now.highWatermark, now.compactedEnd)
        do {
            let found = try Self.stored(partition, from: now.localStartOffset, to: end).flatMap {
                try KeyedLog.records(in: $0)
            }
            self.judge(keyed, found, of: now.id, from: now.localStartOffset, to: end, "\(now.name) on node \(node)")
        } catch {
            // An unreadable log is not compared.
            return
        }
    }

    /// Compares what a consumer has read from the start of a partition to `end`.
    ///
    /// - Parameter epoch: the earliest leader epoch of the replicas that have served it.
    func compare(_ found: [KeyedLog.Record], readFrom name: TopicPartition, to end: Offset, since epoch: LeaderEpoch) {
        guard let id = self.memory.id(of: name), self.memory.committed[id] != nil, let keyed = self.memory.keyed[id]
        else { return }
        // It may have read what an election has given up since.
        let end = min(end, self.memory.keptEnd(of: id, after: epoch) ?? end)
        self.judge(keyed, found, of: id, from: 0, to: end, "a consumer of \(name)")
    }

    private func judge(
        _ keyed: KeyedLog, _ found: [KeyedLog.Record], of id: TopicIDPartition, from start: Offset, to end: Offset,
        _ reader: String
    ) {
        let difference = keyed.difference(
            of: found, from: start, to: end, mayLackTombstones: self.memory.mayDeleteTombstones(of: id))
        if let difference { self.report(Violation(.keptNewest, "\(reader) \(difference)")) }
    }

    /// The stored batches between two offsets. Each read returns those of one segment.
    static func stored(_ partition: Partition, from start: Offset, to end: Offset) throws -> [ByteSlice] {
        var found: [ByteSlice] = []
        var next = start
        while next < end {
            let batches = try partition.storedBatches(from: next, to: end, bytesMax: 1 << 20)
            var scanner = LogEntryScanner(batches)
            let before = next
            while let entry = try scanner.next() {
                if case .batch(let batch) = entry { next = batch.header.nextOffset }
            }
            guard next > before else { break }
            found.append(batches)
        }
        return found
    }
}
