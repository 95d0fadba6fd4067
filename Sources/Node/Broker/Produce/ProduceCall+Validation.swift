import Core
import Log
import Replicas
import Serving
import System
import Wire

extension ProduceCall {
    enum Validation {
        case ready(LeaderBatch)
        case slow(SlowBatch)
        /// A message set without messages, which is not an error.
        case empty
    }

    /// Validates a batch with the rules of its topic, unless that would take too long on this loop.
    func validate(_ records: RecordsPayload, for partition: Partition) throws(ProduceRefusal) -> Validation {
        do throws(RecordError) {
            let validation = try self.validateOnLoop(records, for: partition)
            if case .slow = validation { self.expect(unchecked: records, in: partition) }
            return validation
        } catch {
            self.expect(unchecked: records, in: partition)
            throw ProduceRefusal.records(error)
        }
    }

    /// Prepares a batch on another thread, then calls `completion` on the loop.
    func prepare(
        _ slow: SlowBatch, for partition: Partition, _ completion: @escaping (Result<LeaderBatch, RecordError>) -> Void
    ) {
        let loop = self.loop
        let number = loop.confined.nextWaiterNumber()
        loop.confined.preparations[number] = completion
        let finish: @Sendable (Result<LeaderBatch, RecordError>) -> Void = { batch in
            loop.loop.execute { loop.confined.preparations.removeValue(forKey: number)?(batch) }
        }
        self.handler.threads.compute { [schemas = self.handler.schemas] in
            let result = slow.perform()
            guard let rules = partition.validator.rules.schemas, case .success(let batch) = result else {
                return finish(result)
            }
            schemas.verify(batch, of: partition.topicPartition.topic, rules, completion: finish)
        }
    }

    private func validateOnLoop(_ records: RecordsPayload, for partition: Partition) throws(RecordError) -> Validation {
        let version = self.request.apiVersion
        guard case .bytes(let bytes) = records else {
            if version < 3 { return .empty }
            throw RecordError(.invalidRecord, "the request has no records for the partition")
        }
        let validator = partition.validator
        let time = self.handler.replication.clock.wall
        if let validation = try self.validateFormat(of: bytes, with: validator, time: time) {
            guard let rules = validator.rules.schemas, case .ready(let batch) = validation else { return validation }
            let topic = partition.topicPartition.topic
            if try self.handler.schemas.passes(batch, of: topic, rules, self.loop.confined.scratch) {
                return validation
            }
        }
        return .slow(.validate(bytes, validator, version: version, time: time))
    }

    /// Validates everything but the schemas. Returns nil if the records are too large for the loop.
    private func validateFormat(
        of bytes: ByteSlice, with validator: BatchValidator, time: Timestamp
    ) throws(RecordError) -> Validation? {
        let scratch = self.loop.confined.scratch
        do throws(RecordError) {
            guard self.request.apiVersion >= 3 else {
                // Messages of the old formats may have to be compressed again.
                guard bytes.isEmpty || self.request.frame.count <= SlowBatch.compressedOnLoopMax else { return nil }
                let batch = try validator.validate(
                    legacy: bytes, now: time, scratch: scratch, decompressedBytesMax: SlowBatch.compressedOnLoopMax)
                guard let batch else { return .empty }
                return .ready(LeaderBatch(batch))
            }
            switch try validator.validate(
                produced: bytes, version: self.request.apiVersion, now: time, scratch: scratch,
                decompressedBytesMax: SlowBatch.decompressedOnLoopMax)
            {
            case .append(let batch): return .ready(LeaderBatch(batch))
            case .rewrite(let rewrite) where rewrite.recordBytes > SlowBatch.compressedOnLoopMax:
                return .slow(.rewrite(rewrite))
            case .rewrite(let rewrite): return .ready(LeaderBatch(try rewrite.run(scratch: scratch)))
            }
        } catch {
            guard error.code == .decompressedTooLarge else { throw error }
            return nil
        }
    }
}

extension RecordsPayload {
    /// The header of a batch that is not validated; nil if the records do not begin with one, as in older message formats.
    var uncheckedHeader: RecordBatchHeader? {
        guard case .bytes(let bytes) = self, bytes.count >= RecordBatchHeader.size else { return nil }
        let header = withExtendedLifetime(bytes) { RecordBatchHeader(reading: bytes.pointer) }
        return header.magic == RecordBatchHeader.currentMagic ? header : nil
    }
}
