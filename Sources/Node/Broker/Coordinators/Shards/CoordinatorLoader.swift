import Core
import Log
import Metadata
import Replicas
import Replication
import System
import Wire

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

        /// Applies the batches from `endOffset` on, up to the first one that is incomplete.
        mutating func apply(_ bytes: ByteSlice, _ scratch: CompressionScratch) throws {
            let before = self.endOffset
            var entries = LogEntryScanner(bytes)
            // Brokers before Kafka 0.11 stored offsets in the old message formats.
            while let batch = try entries.next()?.asBatch(scratch: scratch) {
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
    func load(into machine: consuming Machine) throws(CoordinatorLoadError) -> Loaded {
        var loaded = Loaded(machine: machine, endOffset: self.partition.logStartOffset)
        let scratch = CompressionScratch()
        do {
            while let bytes = try self.read(from: loaded.endOffset) {
                let before = loaded.endOffset
                try loaded.apply(bytes, scratch)
                guard loaded.endOffset > before else { throw LogError(.corruptBatch, "no batch follows \(before)") }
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

    /// A damaged batch is read again, because a read can return wrong bytes of an intact file.
    private func read(from offset: Offset) throws(LogError) -> ByteSlice? {
        do {
            return try self.partition.storedBatches(from: offset, bytesMax: Self.readBytes)
        } catch {
            guard error.code == .corruptBatch else { throw error }
            return try self.partition.storedBatches(from: offset, bytesMax: Self.readBytes)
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
