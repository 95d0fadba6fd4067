import Assembly
import Core
import Inspection
import Metadata
import Replicas
import Replication
import Wire

/// The ledgers of all brokers, as far as they are committed in `__apus_history`.
struct ObservedLedger {
    private var reader = LedgerReader()
    private var complete: [LedgerEntry] = []
    private var endOffset: Offset = 0

    private static let kind = HistoryKind(rawValue: 16)

    /// Reads what is newly committed in a partition. Returns false if it is not that of the ledgers.
    mutating func follow(_ id: TopicIDPartition, to end: Offset, in cluster: SimulatedCluster) throws -> Bool {
        guard id.partition == Self.kind.partition,
            let replica = cluster.nodes.lazy.compactMap({ $0.node?.replica(id) }).first(where: {
                $0.topicPartition.topic == InternalTopic.history && $0.figures.highWatermark >= end
            })
        else { return false }
        for batches in try ClusterWatch.stored(replica, from: self.endOffset, to: end) {
            for batch in RecordBatchSequence(batches) {
                var records = try RecordIterator(batch, scratch: CompressionScratch())
                while let stored = try records.next() {
                    let record = HistoryRecord(storedKey: stored.key?.array ?? []) {
                        stored.value?.array ?? []
                    } isWanted: { kind, _ in
                        kind == Self.kind
                    }
                    if let record, let entry = LedgerEntry(hour: record.time, key: record.key, value: record.value) {
                        self.complete += self.reader.read(entry)
                    }
                }
                self.endOffset = batch.header.nextOffset
            }
        }
        return true
    }

    /// The usage of a topic in all hours.
    func total(of topic: String) -> Usage { self.totals(of: topic).values.reduce(into: Usage()) { $0 += $1 } }

    /// The usage of a topic that each process of a broker has written, in any order.
    func totals(of topic: String, at broker: NodeID) -> [Usage] {
        self.totals(of: topic).filter { $0.key.hasPrefix("\(broker)-") }.map(\.value)
    }

    private func totals(of topic: String) -> [Substring: Usage] {
        var totals: [Substring: Usage] = [:]
        for entry in self.complete + self.reader.rest {
            guard case .usage(_, topic, let usage) = entry.content else { continue }
            totals[entry.key.prefix { $0 != "/" }, default: Usage()] += usage
        }
        return totals
    }
}
