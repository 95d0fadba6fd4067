package import Core
package import Wire

/// The logs of a topic on both sides. It decides between resuming, cutting and copying anew.
package struct ComparedTopic: Equatable, Sendable {
    package var name: String
    package var logs: [Log] = []
    /// On either side.
    package var isCompacted = false
    /// Whether the new source has been writable for longer than it keeps tombstones.
    package var mayLackTombstones = false

    package struct Log: Equatable, Sendable {
        package var partition: PartitionIndex
        package var ours: Range<Offset>
        package var source: Range<Offset>
        package var divergence: Offset = 0
        /// The lowest offset at which all our replicas can be cut.
        package var cutFloor: Offset
        /// The first offset of the transactions that only our tail commits.
        package var firstRevoked: Offset?

        package init(_ partition: PartitionIndex, ours: Range<Offset>, source: Range<Offset>) {
            self.partition = partition
            self.ours = ours
            self.source = source
            self.cutFloor = ours.lowerBound
        }

        package var hasTail: Bool { self.divergence < self.ours.upperBound }
    }

    package init(name: String) { self.name = name }

    package var verdict: TurnedTopic {
        var topic = TurnedTopic(name: self.name, action: self.logs.contains(where: \.hasTail) ? .cut : .resume)
        topic.reason = self.logs.compactMap { self.reasonToRecopy($0) }.first
        if topic.reason != nil { topic.action = .recopy }
        topic.partitions = self.logs.map {
            Parting(
                partition: $0.partition, divergence: $0.divergence, ownEnd: $0.ours.upperBound,
                sourceEnd: $0.source.upperBound)
        }
        return topic
    }

    /// Whether the new source still lists the transactions that it has aborted across the divergence.
    package func sourceListsAborts(in log: Log) -> Bool { !self.isCompacted && log.source.lowerBound <= log.divergence }

    private func reasonToRecopy(_ log: Log) -> String? {
        guard log.ours.upperBound > 0 else { return nil }
        // Compaction may have removed older values in favor of a transaction that the cut revokes.
        let first = self.isCompacted ? log.firstRevoked ?? log.divergence : log.divergence
        if log.hasTail, first < log.cutFloor {
            return "partition \(log.partition) cannot be cut at offset \(log.divergence), because its records there "
                + "are deleted, in the object store, or may be compacted"
        }
        if log.source.lowerBound > log.divergence {
            return "the other side has deleted partition \(log.partition) beyond offset \(log.divergence)"
        }
        guard self.mayLackTombstones, log.source.upperBound > log.divergence else { return nil }
        return "the other side may have removed tombstones, because delete.retention.ms has passed"
    }
}

/// Reads our log for the transactions that begin below the divergence and are committed beyond it.
package struct TailCommits: Sendable {
    /// The offset of the next fetch.
    package private(set) var position: Offset
    /// Whether the tail has any commit marker.
    package private(set) var hasCommit = false
    /// The first offsets of those transactions, as far as they were read.
    package private(set) var firstOffsets: [ProducerID: Offset] = [:]
    private var open: [ProducerID: Offset] = [:]
    private let tail: Range<Offset>

    package init(from start: Offset, tail: Range<Offset>) {
        self.position = start
        self.tail = tail
    }

    /// - Parameter bytes: empty only if the rest of the log has no records.
    package mutating func receive(_ bytes: ByteSlice, scratch: CompressionScratch) throws(RecordError) {
        let batches = try bytes.checkedBatches(from: self.position, scratch: scratch)
        for batch in batches where batch.header.isTransactional {
            let header = batch.header
            let isInTail = header.baseOffset >= self.tail.lowerBound
            guard header.isControl else {
                if !isInTail, self.open[header.producerID] == nil { self.open[header.producerID] = header.baseOffset }
                continue
            }
            let first = self.open.removeValue(forKey: header.producerID)
            var records = try RecordIterator(batch, scratch: scratch)
            guard isInTail, let key = try records.next()?.key, ControlRecordType(key: key) == .commit else { continue }
            self.hasCommit = true
            if let first { self.firstOffsets[header.producerID] = first }
        }
        self.position = batches.last?.header.nextOffset ?? self.tail.upperBound
    }
}
