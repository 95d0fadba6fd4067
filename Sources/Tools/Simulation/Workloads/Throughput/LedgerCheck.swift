import Core
import Metadata
import Replication

/// Checks after each committed write of a ledger that no total is above the truth.
///
/// What producers with `acks=all` are billed must be committed. What consumers are billed is known only for the topic of
/// the busy clients.
final class LedgerCheck: Check {
    private(set) var ledger = ObservedLedger()
    private unowned let context: WorkloadContext
    private let topic: String
    /// The most that brokers can have sent to the consumers of `topic`.
    var bytesOutMax: () -> Int64 = { 0 }

    init(_ context: WorkloadContext, topic: String) {
        (self.context, self.topic) = (context, topic)
    }

    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation) {
        guard case .committed(let id, _, let end) = observation else { return }
        do {
            guard try self.ledger.follow(id, to: end, in: self.context.cluster) else { return }
        } catch {
            // The process has crashed within a write. The next commit is read from the same offset.
            return
        }
        for topic in [self.topic] + self.context.topics.filter(\.discipline.isDurable).map(\.name) {
            let billed = self.ledger.total(of: topic).bytesIn
            if let committed = memory.committedBytes(of: topic), billed > committed {
                throw Violation(
                    .trueLedger, "the ledger has \(billed) bytes into \(topic), and \(committed) are committed")
            }
        }
        let (billed, sent) = (self.ledger.total(of: self.topic).bytesOut, self.bytesOutMax())
        if billed > sent {
            throw Violation(
                .trueLedger, "the ledger has \(billed) bytes out of \(self.topic), and at most \(sent) were sent")
        }
    }
}

extension ClusterMemory {
    /// The size of all batches that were ever committed in a topic; nil if some of them are unknown.
    func committedBytes(of name: String) -> Int64? {
        guard let topic = self.metadata.topic(named: name), !self.hasLostRecords(of: name) else { return nil }
        var bytes = 0
        for index in topic.partitionIndexes {
            let id = TopicIDPartition(topicID: topic.id, partition: index)
            // What a tiered leader commits after an unclean election is observed only when its recovery has ended.
            guard let log = self.committed[id], self.claimedEnd(id) == log.endOffset else { return nil }
            var next: Offset = 0
            for batch in log.batches {
                guard batch.baseOffset == next else { return nil }
                next = batch.endOffset
                bytes += batch.size
            }
        }
        return Int64(bytes)
    }
}
