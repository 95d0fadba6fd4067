import ApusCore
import KafkaPrimitives
import KafkaRecords
import LogStorage

/// The contents of all batches that a partition with a table has ever committed.
struct RecordLedger {
    /// A record, or the row of a table that stands for it.
    struct Row: Hashable, CustomStringConvertible {
        var record: KeyedLog.Record
        var epoch: LeaderEpoch

        var description: String { "\(self.record) in epoch \(self.epoch)" }
    }

    private enum Contents {
        case records([Row], transaction: ProducerID?)
        case marker(ProducerID, isAbort: Bool)
    }

    private var batches: [LeaderEpoch: [Offset: Contents]] = [:]

    /// Adds stored batches, except for those that compaction has changed.
    mutating func append(_ stored: ByteSlice) throws(RecordError) {
        var scanner = LogEntryScanner(stored)
        while let entry = try scanner.next() {
            guard case .batch(let batch) = entry else { continue }
            let header = batch.header
            guard header.recordCount == header.lastOffsetDelta + 1 else { continue }
            let epoch = BatchDigest(batch).epoch
            let contents: Contents
            if header.isControl {
                guard let end = try TransactionEnd(header: header, records: batch.records) else { continue }
                contents = .marker(header.producerID, isAbort: end.isAbort)
            } else {
                let records = try KeyedLog.records(of: batch)
                let rows: [Row] = records.map { Row(record: $0, epoch: epoch) }
                contents = .records(rows, transaction: header.isTransactional ? header.producerID : nil)
            }
            self.batches[epoch, default: [:]][header.baseOffset] = contents
        }
    }

    /// The records of `log` in their order, without those of open and aborted transactions; nil if some are unknown.
    func rows(of log: BatchList) -> [Row]? {
        var rows: [Row] = []
        var open: [ProducerID: [Row]] = [:]
        var next: Offset = 0
        for batch in log.batches {
            guard batch.baseOffset == next, let contents = self.batches[batch.epoch]?[next] else { return nil }
            next = batch.endOffset
            switch contents {
            case .records(let added, let transaction):
                if let transaction { open[transaction, default: []] += added } else { rows += added }
            case .marker(let producer, let isAbort):
                if let ended = open.removeValue(forKey: producer), !isAbort { rows += ended }
            }
        }
        return rows.sorted { $0.record.offset < $1.record.offset }
    }
}
