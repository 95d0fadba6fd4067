import ApusCore
import FileSystem
import KafkaPrimitives
import KafkaRecords
import LogStorage
import Replicas
import Replication
import StateMachine
import Telemetry

/// Why the log of a coordinator could not be loaded.
enum CoordinatorLoadError: Error, Equatable {
    /// The file cannot be read, or its content is corrupt. Another attempt or another replica may succeed.
    case damaged
    /// The log was truncated or closed, or the process has too many open files. The disk is not the cause.
    case interrupted
    /// An intact record that this version cannot decode. All replicas have the same record.
    case unknownRecord
}

extension CoordinatorLoadError {
    fileprivate init(_ error: any Error) {
        guard let error = error as? LogError else {
            self = .unknownRecord
            return
        }
        switch error.code {
        case .storage where error.cause?.isForWantOfDescriptors == true: self = .interrupted
        case .corruptBatch, .corruptFile, .storage: self = .damaged
        case .offsetOutOfRange, .offsetMoved, .offsetsOutOfOrder, .batchTooLarge, .locked, .unavailable:
            self = .interrupted
        }
    }
}

/// Loads the log of a partition into a state machine. Blocks on the disk.
struct CoordinatorLoader<Machine: CoordinatorMachine>: Sendable {
    struct Loaded: Sendable {
        var machine: Machine
        var endOffset: Offset
        var lastEpoch = LeaderEpoch.unknown

        /// Applies the batches from `endOffset` on, up to the first one that is incomplete or damaged.
        mutating func apply(_ bytes: ByteSlice, _ scratch: CompressionScratch) throws {
            let before = self.endOffset
            var entries = LogEntryScanner(bytes)
            while let batch = CoordinatorLoader.nextIntactBatch(&entries, scratch) {
                guard batch.header.nextOffset > before else { continue }
                try CoordinatorLoader.apply(batch, to: &self.machine, from: before, scratch)
                self.endOffset = batch.header.nextOffset
                self.lastEpoch = batch.header.leaderEpoch
            }
        }
    }

    let partition: Partition
    let log: Logger

    /// The size of one read. A larger batch is read completely.
    private static var readBytes: Int { 1 << 20 }

    /// The state machine after all records were applied. An error is logged and thrown.
    ///
    /// Only batches with a valid checksum are applied. A batch without one is read again, because a read can return wrong
    /// bytes of an intact file.
    func load(into machine: consuming Machine) throws(CoordinatorLoadError) -> Loaded {
        var loaded = Loaded(machine: machine, endOffset: self.partition.logStartOffset)
        let scratch = CompressionScratch()
        var isSecondRead = false
        do {
            while let bytes = try self.partition.storedBatches(from: loaded.endOffset, bytesMax: Self.readBytes) {
                let before = loaded.endOffset
                try loaded.apply(bytes, scratch)
                if loaded.endOffset > before {
                    isSecondRead = false
                } else if isSecondRead {
                    throw LogError(.corruptBatch, "the batch at offset \(before) is damaged")
                } else {
                    isSecondRead = true
                }
            }
            return loaded
        } catch {
            self.log.error(
                "cannot load the coordinator's log; its groups or transactions are unavailable",
                [
                    "partition": LogValue(self.partition.topicPartition), "offset": LogValue(loaded.endOffset),
                    "error": LogValue("\(error)"),
                ])
            throw CoordinatorLoadError(error)
        }
    }

    /// Nil at the end, and for a damaged entry. Brokers before Kafka 0.11 stored offsets in the old message formats.
    private static func nextIntactBatch(
        _ entries: inout LogEntryScanner, _ scratch: CompressionScratch
    ) -> RecordBatchView? {
        do {
            return try entries.next().map { try $0.asBatch(scratch: scratch) }.flatMap {
                $0.hasValidChecksum ? $0 : nil
            }
        } catch {
            // The entry is read again.
            return nil
        }
    }

    private static func apply(
        _ batch: RecordBatchView, to machine: inout Machine, from start: Offset, _ scratch: CompressionScratch
    ) throws {
        let header = batch.header
        let producer =
            header.isTransactional ? TransactionalProducer(id: header.producerID, epoch: header.producerEpoch) : nil
        if header.isControl {
            guard let producer, let end = try TransactionEnd(header: header, records: batch.records),
                let record = Machine.Record.marker(producer, isCommit: !end.isAbort)
            else { return }
            machine.apply(record, at: header.baseOffset, epoch: header.leaderEpoch)
            return
        }
        var records = try RecordIterator(batch, scratch: scratch)
        while let stored = try records.next() {
            guard stored.offset >= start, let key = stored.key,
                let record = try Machine.Record.decode(EncodedRecord(key: key, value: stored.value), producer: producer)
            else { continue }
            machine.apply(record, at: stored.offset, epoch: header.leaderEpoch)
        }
    }
}
