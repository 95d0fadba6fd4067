package import Core

/// Validates batches before they are appended, like the leader in Kafka 4.3.
///
/// Uncompressed batches are read twice, for the checksum and for the structure of the records, without allocating
/// memory. Compressed batches are decompressed into the caller's scratch memory. The batch never changes.
///
/// Two rules are stricter than Kafka's: offset deltas must count up from 0, and the decompressed size has a limit.
package struct BatchValidator: Hashable, Sendable {
    package var rules: TopicRecordRules
    package var origin: AppendOrigin

    package init(rules: TopicRecordRules, origin: AppendOrigin = .client) {
        self.rules = rules
        self.origin = origin
    }

    /// Validates the records of one partition in a produce request of `version` (3 or later), which must contain
    /// exactly one batch.
    ///
    /// Ignores an incomplete batch after it. Throws the `RecordError` for the producer.
    ///
    /// - Parameter decompressedBytesMax: a limit for this call, below that of the topic. If the records are larger, it
    ///   throws `decompressedTooLarge`.
    package func validate(
        produced records: ByteSlice, version: Int16, now: Timestamp, scratch: CompressionScratch,
        decompressedBytesMax: Int = .max
    ) throws(RecordError) -> BatchVerdict {
        var scanner = LogEntryScanner(records)
        guard let first = try scanner.next() else {
            throw RecordError(
                .invalidRecord,
                "Produce requests with version \(version) must have at least one record batch per partition")
        }
        guard case .batch(let batch) = first else {
            throw RecordError(
                .invalidRecord,
                "Produce requests with version \(version) are only allowed to contain record batches "
                    + "with magic version 2")
        }
        if version < 7, batch.header.compression == .zstd {
            throw RecordError(
                .unsupportedCompression,
                "Produce requests with version \(version) are not allowed to use ZStandard compression")
        }
        if try scanner.next() != nil {
            throw RecordError(
                .invalidRecord,
                "Produce requests with version \(version) are only allowed to contain exactly one record batch "
                    + "per partition")
        }
        return try self.validate(
            batch, now: now, scratch: scratch, decompressedBytesMax: decompressedBytesMax)
    }

    /// Validates a batch. `now` is the broker's time, which is also the timestamp for topics with LogAppendTime.
    package func validate(
        _ batch: RecordBatchView, now: Timestamp, scratch: CompressionScratch, decompressedBytesMax: Int = .max
    ) throws(RecordError) -> BatchVerdict {
        let header = batch.header
        if self.origin == .client, header.baseOffset != 0 {
            throw RecordError(
                .invalidRecord, "The baseOffset of the record batch should be 0, but it is \(header.baseOffset)")
        }
        guard batch.sizeInBytes <= self.rules.messageBytesMax else {
            throw Self.tooLarge(batch.sizeInBytes, max: self.rules.messageBytesMax)
        }
        try Self.checkIntegrity(of: batch)
        if self.origin == .client { try Self.checkClientRules(header) }
        guard let codec = header.compression else {
            throw RecordError(.unsupportedCompression, "Attributes \(header.attributes.rawValue) have an invalid codec")
        }
        let records = try scratch.decompress(
            batch.records, codec: codec, limit: min(self.rules.decompressedBytesMax, decompressedBytesMax))
        let inspection = RecordInspection(header: header, rules: self.rules, now: now)
        let outcome = records.withUnsafeBytes { inspection.run(over: $0) }
        guard case .passed(let maxTimestamp) = outcome else {
            throw inspection.error(for: outcome, records: records)
        }
        let validated = ValidatedBatch(
            batch: batch, time: self.time(of: header, maxTimestamp: maxTimestamp, now: now))
        guard case .fixed(let setting) = self.rules.compression, setting.codec != codec,
            !(codec == .none && header.isControl)
        else { return .append(validated) }
        return .rewrite(
            BatchRewrite(
                original: validated, setting: setting, records: records,
                messageBytesMax: self.rules.messageBytesMax))
    }

    /// Throws `corruptBatch` if the checksum is wrong. Followers need no other validation.
    package static func checkIntegrity(of batch: RecordBatchView) throws(RecordError) {
        let computed = batch.computedChecksum()
        guard computed == batch.header.crc else {
            throw RecordError(
                .corruptBatch, "Record is corrupt (stored crc = \(batch.header.crc), computed crc = \(computed))")
        }
    }

    static func tooLarge(_ size: Int, max: Int) -> RecordError {
        RecordError(
            .messageTooLarge,
            "The record batch size is \(size) bytes which exceeds the maximum configured value of \(max)")
    }

    private static func checkClientRules(_ header: RecordBatchHeader) throws(RecordError) {
        guard header.lastOffsetDelta >= 0 else {
            throw RecordError(
                .invalidRecord, "Batch has an invalid offset range: [\(header.baseOffset), \(header.lastOffset)]")
        }
        guard header.recordCount > 0 else {
            throw RecordError(.invalidRecord, "Invalid reported count for record batch: \(header.recordCount)")
        }
        guard header.lastOffsetDelta == header.recordCount - 1 else {
            throw RecordError(
                .invalidRecord,
                "Inconsistent batch offset range [\(header.baseOffset), \(header.lastOffset)] "
                    + "and count of records \(header.recordCount)")
        }
        guard !header.isControl else {
            throw RecordError(.invalidRecord, "Clients are not allowed to write control records")
        }
        guard !header.hasProducerID || header.baseSequence >= 0 else {
            throw RecordError(
                .invalidRecord,
                "Invalid sequence number \(header.baseSequence) in record batch with producerId \(header.producerID)")
        }
    }

    private func time(of header: RecordBatchHeader, maxTimestamp: Timestamp, now: Timestamp) -> HeaderPatch.Time {
        switch self.rules.timestampType {
        case .logAppendTime:
            return .logAppendTime(now)
        case .createTime:
            let isRight = header.timestampType == .createTime && header.maxTimestamp == maxTimestamp
            return isRight ? .unchanged : .createTime(max: maxTimestamp)
        }
    }
}

/// The topic configs that affect the validation of batches.
package struct TopicRecordRules: Hashable, Sendable {
    /// `max.message.bytes`: the maximum size of a stored batch, including its header.
    package var messageBytesMax = 1_048_588
    /// Whether `cleanup.policy` contains `compact`, which requires a key in every record.
    package var isCompacted = false
    /// `message.timestamp.type`
    package var timestampType = TimestampType.createTime
    /// `message.timestamp.before.max.ms`: how far a timestamp may be in the past.
    package var timestampBeforeMaxMs = Int64.max
    /// `message.timestamp.after.max.ms`: how far a timestamp may be in the future.
    package var timestampAfterMaxMs: Int64 = 3_600_000
    /// `compression.type`
    package var compression = TopicCompression.producer
    /// Nil unless records must name registered schemas. `BatchValidator` does not check that.
    package var schemas: SchemaRules?
    /// The maximum decompressed size of a batch: 64 MiB, or four times the maximum batch size if that is more. Kafka
    /// has no such limit.
    package var decompressedBytesMax: Int { max(64 << 20, min(self.messageBytesMax, Int(Int32.max)) * 4) }

    package init() {}
}

/// Under which subjects the schemas of keys and values must be registered. Nil does not check that part.
package struct SchemaRules: Hashable, Sendable {
    package enum Strategy: Hashable, Sendable {
        case topicName, recordName, topicRecordName
    }

    package var key: Strategy?
    package var value: Strategy?

    package init(key: Strategy?, value: Strategy?) {
        self.key = key
        self.value = value
    }
}

/// The source of an append.
package enum AppendOrigin: Hashable, Sendable {
    /// A produce request, which is fully validated.
    case client
    /// A coordinator of this broker, which may write control records and offsets.
    case coordinator
}
