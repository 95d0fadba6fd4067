import Configuration
import Core
import Log
import Metadata
import Replicas
import Replication
import Serving
import System
import Wire

/// A transaction marker that the transaction coordinator requests (KIP-98).
struct TransactionMarker: Hashable, Sendable {
    var producer: TransactionalProducer
    var isCommit: Bool
    var coordinatorEpoch: Int32
    /// The transaction version of the coordinator. With version 2 and later every marker has its own epoch.
    var transactionVersion: Int16
}

/// A partition of an internal topic, used as the log of its coordinator. Runs on one data loop.
///
/// Appended records are only in memory at first. Each append waits for the in-sync replicas like a produce request
/// with `acks=all`, and committed records have the same durability as those of such a request.
final class PartitionJournal<Record: CoordinatorRecord>: Journal {
    private let partition: Partition
    private let home: ServingLoop
    private let services: CoordinatorServices
    private(set) var endOffset: Offset = 0
    /// The epoch in which the log was loaded. The partition may have a later one with the same leader.
    private(set) var leaderEpoch: LeaderEpoch = .unknown
    /// Called when all records below an offset are committed, or with nil if this broker is no longer leader of the
    /// partition.
    var progress: (Offset?) -> Void = { _ in }
    /// The next record is this marker.
    private var marker: TransactionMarker?
    private let sizeWarnings = LineLimit(period: .seconds(60))

    /// The batch size above which records that need not be atomic start another batch.
    private static var batchBytes: Int { 256 << 10 }
    /// The maximum size of a record in a batch without its key and value.
    private static var recordOverheadMax: Int { 32 }
    /// The maximum size of a batch before its compression, which runs on the loop.
    private static var compressibleBytesMax: Int { 64 << 20 }

    init(partition: Partition, home: ServingLoop, services: CoordinatorServices) {
        self.partition = partition
        self.home = home
        self.services = services
    }

    /// This broker is leader in `epoch`, and the log was loaded up to `endOffset`.
    func begin(_ epoch: LeaderEpoch, endOffset: Offset) {
        self.leaderEpoch = epoch
        self.endOffset = endOffset
    }

    /// The state machine has ended. Later results of its appends are ignored.
    func end() { self.leaderEpoch = .unknown }

    /// Reports progress when the in-sync replicas have the whole loaded log. Its last records may not have been
    /// committed by the previous leader.
    func awaitCommitOfWhatWasRead() {
        let confined = self.home.confined
        let waiter = ProduceWaiterID(rawValue: confined.nextWaiterNumber())
        let (epoch, end) = (self.leaderEpoch, self.endOffset)
        confined.produces[waiter] = .journal { [weak self] in self?.replicated(upTo: end, in: epoch, $0) }
        self.partition.awaitReplication(waiter, upTo: end, appendEpoch: epoch)
    }

    /// Runs `body`, which appends only the record for `marker`. The record is written as a control batch.
    func writing(_ marker: TransactionMarker, _ body: () -> Void) {
        self.marker = marker
        body()
        self.marker = nil
    }

    func append(_ records: [Record], isAtomic: Bool) -> JournalAppend {
        do {
            if let marker = self.marker {
                precondition(records.count == 1, "a marker must be the only record")
                return self.append(
                    [try marker.batch(at: self.services.clock.wall, scratch: self.home.confined.scratch)],
                    transactionVersion: marker.transactionVersion)
            }
            guard let batches = try self.batches(of: records, isAtomic: isAtomic) else {
                self.warnOfBatch(largerThan: "max.message.bytes")
                return .refused(.recordListTooLarge)
            }
            return self.append(batches, transactionVersion: 0)
        } catch {
            self.services.log.error(
                "cannot encode a coordinator record",
                ["partition": LogValue(self.partition.topicPartition), "error": LogValue("\(error)")])
            return .refused(.unknownServerError)
        }
    }

    /// The clients of groups and transactions get an error that names no cause, as from Kafka.
    private func warnOfBatch(largerThan config: String) {
        guard let omitted = self.sizeWarnings.admit(now: self.home.loop.now) else { return }
        let name = self.partition.topicPartition
        let remedy =
            switch name.topic {
            case InternalTopic.schemas: "make the change in parts"
            case InternalTopic.tables:
                "set apus.table=off for the topic with too many partitions, and restart this broker"
            case InternalTopic.management: "report this as a bug"
            default: "raise \(config) of this topic"
            }
        var fields: LogFields = ["partition": LogValue(name), "remedy": LogValue(remedy)]
        fields.add(omitted: omitted, as: "lines_left_out")
        self.services.log.warn("cannot write a coordinator's batch, because it is too large", fields)
    }

    private func append(_ batches: [LeaderBatch], transactionVersion: Int16) -> JournalAppend {
        var first: Offset?
        for (index, batch) in batches.enumerated() {
            let reply = self.append(batch, transactionVersion, isLast: index == batches.count - 1)
            switch reply.error {
            case .noError:
                first = first ?? reply.baseOffset
                self.endOffset = reply.baseOffset + Int64(batch.header.lastOffsetDelta) + 1
            case .notLeaderOrFollower, .kafkaStorageError:
                return .lost
            default:
                if reply.error == .recordListTooLarge { self.warnOfBatch(largerThan: "segment.bytes") }
                // If some of the records were appended, the log must be loaded again to find out which.
                return first == nil ? .refused(reply.error) : .lost
            }
        }
        return first.map { .appended(first: $0) } ?? .lost
    }

    private func append(_ batch: LeaderBatch, _ transactionVersion: Int16, isLast: Bool) -> AppendReply {
        let confined = self.home.confined
        let waiter =
            isLast
            ? AppendWaiter(id: ProduceWaiterID(rawValue: confined.nextWaiterNumber()), deadline: .distantFuture) : nil
        let coordinator = CoordinatorAppend(leaderEpoch: self.leaderEpoch, transactionVersion: transactionVersion)
        let reply = self.partition.append(
            batch, requiredAcks: -1, waiter: waiter, coordinator: coordinator, now: self.home.loop.now,
            time: self.services.clock.wall)
        if let waiter, reply.error == .noError {
            let (epoch, end) = (self.leaderEpoch, reply.baseOffset + Int64(batch.header.lastOffsetDelta) + 1)
            confined.produces[waiter.id] = .journal { [weak self] in self?.replicated(upTo: end, in: epoch, $0) }
        }
        self.services.storageWork.follow(reply, of: self.partition)
        return reply
    }

    private func replicated(upTo endOffset: Offset, in epoch: LeaderEpoch, _ error: ErrorCode) {
        guard epoch == self.leaderEpoch else { return }
        // The records are committed even if the ISR is now smaller than the minimum.
        let isCommitted = error == .noError || error == .notEnoughReplicasAfterAppend
        self.progress(isCommitted ? endOffset : nil)
    }

    // MARK: - Batches

    /// The topic's `compression.type` if it names a codec, otherwise the coordinator's own codec.
    private func compression(_ rules: TopicRecordRules) -> CompressionSetting {
        if case .fixed(let setting) = rules.compression { return setting }
        let configuration = self.services.configuration
        let topic =
            switch self.partition.topicPartition.topic {
            case InternalTopic.offsets: configuration.offsetsTopic
            case InternalTopic.shares: configuration.shareTopic
            default: configuration.transactionTopic
            }
        return CompressionSetting(CompressionCodec(rawValue: topic.compressionCodec) ?? .none)
    }

    /// Splits records into batches. Records of a transaction are in separate batches. Returns nil as soon as a batch is
    /// too large for the topic, whose limit applies after the compression.
    private func batches(of records: [Record], isAtomic: Bool) throws -> [LeaderBatch]? {
        let time = self.services.clock.wall
        let rules = self.partition.validator.rules
        let (limit, compression) = (rules.messageBytesMax, self.compression(rules))
        let isCompressed = compression.codec != .none
        let uncompressedMax = isCompressed ? max(limit, Self.compressibleBytesMax) : limit
        // Compression can also make records a little larger.
        let bytesMax = min(Self.batchBytes, isCompressed ? limit / 2 : limit)
        var batches: [LeaderBatch] = []
        var start = 0
        while start < records.count {
            let producer = records[start].producer
            var builder = RecordBatchBuilder(Self.options(producer, compression))
            var next = start
            while next < records.count, records[next].producer == producer {
                let record = try records[next].encoded()
                let size = record.key.count + (record.value?.count ?? 0) + Self.recordOverheadMax
                guard isAtomic || next == start || builder.uncompressedSize + size <= bytesMax else { break }
                builder.append(timestamp: time, key: record.key, value: record.value)
                next += 1
                guard builder.uncompressedSize <= uncompressedMax else { return nil }
            }
            let batch = try LeaderBatch(sealing: builder, scratch: self.home.confined.scratch)
            guard batch.header.sizeInBytes <= limit else { return nil }
            batches.append(batch)
            start = next
        }
        return batches
    }

    private static func options(_ producer: TransactionalProducer?, _ compression: CompressionSetting)
        -> RecordBatchBuilder.Options
    {
        var options = RecordBatchBuilder.Options()
        options.compression = compression
        guard let producer else { return options }
        options.producerID = producer.id
        options.producerEpoch = producer.epoch
        options.baseSequence = 0
        options.isTransactional = true
        return options
    }
}

extension TransactionMarker {
    /// Encodes the marker as a control batch.
    func batch(at time: Timestamp, proof: CommitProof? = nil, scratch: CompressionScratch) throws(RecordError)
        -> LeaderBatch
    {
        var options = RecordBatchBuilder.Options()
        options.producerID = self.producer.id
        options.producerEpoch = self.producer.epoch
        options.baseSequence = .none
        options.isTransactional = true
        options.isControl = true
        var builder = RecordBatchBuilder(options)
        builder.append(
            timestamp: time, key: (self.isCommit ? ControlRecordType.commit : .abort).key,
            value: EndTransactionMarker(coordinatorEpoch: self.coordinatorEpoch).encoded,
            headers: proof.map { [$0.header] } ?? [])
        return try LeaderBatch(sealing: builder, scratch: scratch)
    }
}

extension LeaderBatch {
    fileprivate init(sealing builder: consuming RecordBatchBuilder, scratch: CompressionScratch) throws(RecordError) {
        guard let bytes = try builder.finish(scratch: scratch) else {
            preconditionFailure("the batch is empty")
        }
        let header = withExtendedLifetime(bytes) { RecordBatchHeader(reading: bytes.pointer) }
        self.init(header: header, records: bytes[RecordBatchHeader.size..<bytes.count])
    }
}
