import Core
import Log
import Metadata
import System
import Wire

/// Finds the transactions whose commit marker has reached the store in only some of their cloud partitions.
///
/// A cloud partition has all records of a transaction before its commit, so it can be committed there too. A marker names its
/// transaction only if it has the next epoch (transaction version 2). A marker in the epoch of the records may just as well
/// have ended the producer's previous transaction, so it proves nothing.
struct PartialCommits {
    private struct Log {
        let manifest: Manifest
        /// The producers at the end of the manifest.
        let producers: ProducerStateTable
        var tail: WriteAheadTail
        /// The producers with an open transaction at the end of `tail`.
        var open: [ProducerID: ProducerEpoch] = [:]
    }

    private let session: StoreSession
    private let scratch = CompressionScratch()
    private var logs: [TopicIDPartition: Log] = [:]
    /// The latest epoch of each producer whose records a marker has committed.
    private var committed: [ProducerID: ProducerEpoch] = [:]

    /// The producers whose open transaction must be committed, for each topic. Reads the write-ahead logs, and the segments
    /// that may have a marker of an open transaction.
    static func find(in inventory: StoreInventory, _ session: StoreSession) throws(StoreFailure) -> [TopicID: Set<
        TransactionalProducer
    >] {
        do {
            return try PartialCommits(inventory, session).producers()
        } catch let damage as DamagedObject {
            throw StoreFailure("\(damage); repair it or delete it, and see apus cloud check")
        } catch {
            throw StoreFailure("\(error)")
        }
    }

    private init(_ inventory: StoreInventory, _ session: StoreSession) throws {
        self.session = session
        for manifest in inventory.topics.flatMap(\.partitions).map(\.manifest) where manifest.writeAheadLog != nil {
            let producers = try manifest.producerStates()
            var log = Log(manifest: manifest, producers: producers, tail: WriteAheadTail(after: manifest))
            for id in producers.undecidedProducers { log.open[id] = producers[id]?.epoch }
            self.logs[manifest.partition] = log
        }
        for id in Set(self.logs.values.compactMap(\.manifest.writeAheadLog)).sorted() {
            try self.read(id, inventory.writeAheadLogs[id] ?? [])
        }
    }

    private func producers() throws -> [TopicID: Set<TransactionalProducer>] {
        var open: [TransactionalProducer: [TopicID]] = [:]
        for (partition, log) in self.logs {
            for (id, epoch) in log.open {
                open[TransactionalProducer(id: id, epoch: epoch), default: []].append(partition.topicID)
            }
        }
        var producers: [TopicID: Set<TransactionalProducer>] = [:]
        for (producer, topics) in open {
            guard
                try self.committed[producer.id] == producer.epoch
                    || self.logs.values.contains(where: { try self.segmentsCommit(producer, in: $0) })
            else { continue }
            for topic in topics { producers[topic, default: []].insert(producer) }
        }
        return producers
    }

    private mutating func read(_ writeAheadLog: KafkaUUID, _ entries: [ObjectEntry]) throws {
        for group in StoreIntegrity.groups(of: entries, size: \.size) {
            for case (let entry, let object?) in zip(group, try self.session.get(group.map(\.key))) {
                for chunk in try WriteAheadObject(object, key: entry.key).chunks {
                    guard self.logs[chunk.partition]?.manifest.writeAheadLog == writeAheadLog,
                        let batches = try self.logs[chunk.partition]?.tail.take(chunk, key: entry.key)
                    else { continue }
                    for batch in RecordBatchSequence(batches) { try self.note(batch, in: chunk.partition) }
                }
            }
        }
    }

    private mutating func note(_ batch: RecordBatchView, in partition: TopicIDPartition) throws {
        let header = batch.header
        guard header.isTransactional else { return }
        guard header.isControl else {
            self.logs[partition]?.open[header.producerID] = header.producerEpoch
            return
        }
        guard let epoch = self.logs[partition]?.open.removeValue(forKey: header.producerID),
            Self.follows(header.producerEpoch, epoch), try self.isCommit(batch)
        else { return }
        self.committed[header.producerID] = max(epoch, self.committed[header.producerID] ?? epoch)
    }

    /// Whether the producer's last records in the segments are of its transaction, and the marker after them commits it.
    private func segmentsCommit(_ producer: TransactionalProducer, in log: Log) throws -> Bool {
        guard let entry = log.producers[producer.id], Self.follows(entry.epoch, producer.epoch), entry.batches.isEmpty
        else { return false }
        var isCommitted = false
        for segment in log.manifest.segments.reversed() {
            let key = segment.key(of: log.manifest.partition)
            guard let object = try self.session.get(key) else { return false }
            let batches = RecordBatchSequence(try segment.batches(in: object, key: key))
            for batch in batches.reversed() where batch.header.producerID == producer.id {
                guard batch.header.isControl else { return isCommitted && batch.header.producerEpoch == producer.epoch }
                isCommitted = try batch.header.producerEpoch == entry.epoch && self.isCommit(batch)
            }
        }
        return false
    }

    private static func follows(_ marker: ProducerEpoch, _ records: ProducerEpoch) -> Bool {
        Int(marker.rawValue) == Int(records.rawValue) + 1
    }

    private func isCommit(_ marker: RecordBatchView) throws -> Bool {
        var records = try RecordIterator(marker, scratch: self.scratch)
        return try records.next()?.key.map { ControlRecordType(key: $0) == .commit } ?? false
    }
}
