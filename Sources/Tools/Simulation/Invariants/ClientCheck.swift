import Core

/// Checks responses to clients: fetched records are committed and do not change, and acknowledged records are
/// committed.
package final class ClientCheck: Check {
    private struct Place: Hashable {
        var partition: TopicIDPartition
        var offset: Offset
    }

    /// The fetched batches by partition and base offset.
    private var served: [Place: BatchDigest] = [:]

    package init() {}

    package func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        switch observation {
        case .served(let served): try self.check(served, memory)
        case .located(let id, let offset): try self.check(offset, told: id, memory)
        case .acknowledged(let write): try self.check(write, memory)
        case .started, .ended, .emptied, .quorum, .partition, .deleted, .replica, .removed, .committed: break
        }
    }

    private func check(_ served: ServedBatch, _ memory: ClusterMemory) throws(Violation) {
        let (id, batch) = (served.partition, served.batch)
        let place = Place(partition: id, offset: batch.baseOffset)
        // A replica that has not heard of an unclean election still serves what that has given up.
        if memory.isGivenUp(batch, of: id), memory.hasLost(batch.baseOffset..<batch.endOffset, of: id) { return }
        if let before = self.served[place], before != batch, !memory.isGivenUp(before, of: id) {
            throw Violation(.servedCommitted, "\(memory.name(id)) served \(before) and then \(batch)")
        }
        self.served[place] = batch
        if batch.endOffset > served.highWatermark {
            throw Violation(
                .servedCommitted, "\(memory.name(id)) served \(batch) with high watermark \(served.highWatermark)")
        }
        // Deleted topics are no longer checked.
        guard let committed = memory.committed[id] else { return }
        guard let known = committed.batch(at: batch.baseOffset) else {
            if self.cannotBeCompared(batch.endOffset, id, memory) { return }
            throw Violation(
                .servedCommitted, "\(memory.name(id)) served \(batch), committed is up to \(committed.endOffset)")
        }
        if known != batch {
            throw Violation(.servedCommitted, "\(memory.name(id)) served \(batch), committed is \(known)")
        }
    }

    /// The offset is in the committed log or is its end. A client may wait for it, so it must stay valid.
    private func check(_ offset: Offset, told id: TopicIDPartition, _ memory: ClusterMemory) throws(Violation) {
        guard memory.committed[id] != nil, offset > memory.claimedEnd(id), !memory.hasLost(offset - 1..<offset, of: id)
        else { return }
        throw Violation(
            .servedCommitted,
            "\(memory.name(id)) returned offset \(offset), committed is up to \(memory.committedEnd(id))")
    }

    private func check(_ write: Acknowledgement, _ memory: ClusterMemory) throws(Violation) {
        guard write.baseOffset >= 0, let committed = memory.committed[write.partition] else { return }
        let end = write.baseOffset + Int64(write.recordCount)
        if self.cannotBeCompared(end, write.partition, memory) { return }
        let forks = memory.forks[write.partition] ?? []
        if forks.contains(where: { $0.mayHaveLost(batch: write.baseOffset..<end) }) { return }
        guard let known = committed.batch(at: write.baseOffset), known.baseOffset == write.baseOffset,
            known.endOffset == end
        else {
            throw Violation(
                .acknowledgedCommitted,
                "\(memory.name(write.partition)) acknowledged \(write.baseOffset)..<\(end), committed is up to "
                    + "\(committed.endOffset) with \(committed.batch(at: write.baseOffset)?.description ?? "nothing") "
                    + "there")
        }
    }

    /// Whether the records up to `end` are committed but cannot be compared, because the disk of the leader fails.
    private func cannotBeCompared(_ end: Offset, _ id: TopicIDPartition, _ memory: ClusterMemory) -> Bool {
        memory.committedEnd(id) < end && end <= memory.claimed[id] ?? 0
    }
}
