import ApusCore
import KafkaPrimitives
import KafkaRecords
import LogStorage
import Replicas
import Shares

/// The batches that a share fetch has read for an offer.
struct ShareRead: Sendable {
    private(set) var offer: ShareOffer
    private(set) var reply: FetchReply
    /// For each batch of the offer, its position in the records of the reply, and then the end of the last one.
    private var positions = [0]

    init(_ offer: ShareOffer, _ reply: FetchReply) {
        self.offer = offer
        self.reply = reply
    }

    var byteCount: Int { self.positions[self.positions.count - 1] }

    /// Reads the headers of the batches. A failure becomes the error of the reply.
    ///
    /// - Returns: false, and changes nothing, if `mayBlock` is false and it would have to wait for the disk.
    mutating func scan(mayBlock: Bool) -> Bool {
        if case .pending(let pending) = self.reply.records {
            guard mayBlock else { return false }
            self.reply.take(pending.perform())
        }
        guard case .file(let region) = self.reply.records else { return true }
        let aborted = Dictionary(grouping: self.reply.abortedTransactions ?? [], by: \.producerID)
        var (offer, positions) = (self.offer, self.positions)
        do throws(LogError) {
            let isComplete = try region.forEachBatch(mayBlock: mayBlock) { batch in
                let next = offer.batches.last.map { $0.lastOffset + 1 } ?? offer.firstOffset
                // Only a damaged header goes back.
                guard batch.lastOffset >= next else { return false }
                positions.append(batch.positions.upperBound)
                let isDeliverable = batch.header.map { Self.isDeliverable($0, aborted) } ?? true
                let first = max(batch.header?.baseOffset ?? next, next)
                return offer.add(ShareBatch(first, batch.lastOffset, isDeliverable: isDeliverable))
            }
            guard isComplete else { return false }
        } catch {
            if offer.batches.isEmpty {
                self.reply.error = error.code == .corruptBatch ? .corruptMessage : .kafkaStorageError
            }
        }
        (self.offer, self.positions) = (offer, positions)
        return true
    }

    private static func isDeliverable(_ header: RecordBatchHeader, _ aborted: [ProducerID: [AbortedTransaction]])
        -> Bool
    {
        guard !header.isControl, header.recordCount > 0 else { return false }
        guard header.isTransactional, let own = aborted[header.producerID] else { return true }
        let index = own.partitioningIndex { $0.lastOffset >= header.baseOffset }
        return index == own.count || own[index].firstOffset > header.baseOffset
    }

    /// Drops the batches before the first acquired offset and after the last one.
    mutating func keep(_ acquired: [AcquiredRange]) {
        guard let first = acquired.first, let last = acquired.last else { return self.reply.keepRecords(at: 0..<0) }
        let from = self.offer.batches.partitioningIndex { $0.lastOffset >= first.firstOffset }
        let through = self.offer.batches.partitioningIndex { $0.lastOffset >= last.lastOffset }
        self.reply.keepRecords(at: self.positions[from]..<self.positions[through + 1])
    }
}
