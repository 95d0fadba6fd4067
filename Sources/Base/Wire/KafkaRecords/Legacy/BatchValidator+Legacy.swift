package import Core

extension BatchValidator {
    /// Validates the records of one partition in a produce request before version 3, and converts them to a batch of
    /// format 2.
    ///
    /// Such requests have messages of format 0 or 1: any number of uncompressed ones, or one that contains others
    /// compressed. The offsets of the producer are ignored. Like Kafka, this also accepts a batch of format 2. Returns
    /// nil if there is no complete message. Throws the `RecordError` for the producer.
    package func validate(
        legacy records: ByteSlice, now: Timestamp, scratch: CompressionScratch, decompressedBytesMax limit: Int = .max
    ) throws(RecordError) -> ValidatedBatch? {
        var scanner = LogEntryScanner(records)
        switch try scanner.next() {
        case nil:
            return nil
        case .batch(let batch)?:
            guard batch.header.compression != .zstd else { throw Self.oldProducersLackZstd }
            guard try scanner.next() == nil else { throw Self.hasMoreThanOneBatch }
            return try self.validate(batch, now: now, scratch: scratch, decompressedBytesMax: limit).run(
                scratch: scratch)
        case .legacy(let first)?:
            return try self.convert(first, rest: scanner, now: now, scratch: scratch, limit: limit)
        }
    }

    private func convert(
        _ first: LegacyEntry, rest: LogEntryScanner, now: Timestamp, scratch: CompressionScratch, limit: Int
    ) throws(RecordError) -> ValidatedBatch {
        var messages = try self.messages(of: first, scratch: scratch, limit: limit)
        let outer = messages.outer
        var options = RecordBatchBuilder.Options()
        // The validation rejects producers that set LogAppendTime.
        if outer.timestampType == .logAppendTime { options.logAppendTime = outer.timestamp }
        var builder = RecordBatchBuilder(options, capacity: first.bytes.count)
        var scanner = rest
        while true {
            while let message = try messages.next() {
                builder.append(timestamp: message.timestamp, key: message.key, value: message.value)
            }
            guard let next = try scanner.next() else { break }
            guard case .legacy(let entry) = next, entry.magic == first.magic else {
                throw RecordError(
                    .invalidRecord, "Batch magic byte is not the same as the first batch's magic byte \(first.magic)")
            }
            messages = try self.messages(of: entry, scratch: scratch, limit: limit)
            guard outer.compression == .none, messages.outer.compression == .none else {
                throw Self.hasMoreThanOneBatch
            }
        }
        guard let bytes = try builder.finish(scratch: scratch) else {
            throw RecordError(.invalidRecord, "Found invalid compressed record set with no inner records")
        }
        return try self.validate(converted: bytes, codec: outer.compression, now: now, scratch: scratch)
    }

    private func messages(
        of entry: LegacyEntry, scratch: CompressionScratch, limit: Int
    ) throws(RecordError) -> LegacyMessageIterator {
        guard entry.bytes.count <= self.rules.messageBytesMax else {
            throw Self.tooLarge(entry.bytes.count, max: self.rules.messageBytesMax)
        }
        let messages = try LegacyMessageIterator(
            entry, scratch: scratch, limit: min(limit, self.rules.decompressedBytesMax))
        guard messages.outer.compression != .zstd else { throw Self.oldProducersLackZstd }
        return messages
    }

    /// Validates an uncompressed batch, then compresses it with the codec of the topic or, by default, of the producer.
    private func validate(
        converted bytes: ByteSlice, codec: CompressionCodec, now: Timestamp, scratch: CompressionScratch
    ) throws(RecordError) -> ValidatedBatch {
        var validator = self
        // The size limit applies to the stored batch.
        validator.rules.messageBytesMax = .max
        if case .producer = self.rules.compression { validator.rules.compression = .fixed(CompressionSetting(codec)) }
        let batch = try validator.validate(try RecordBatchView(at: bytes), now: now, scratch: scratch)
            .run(scratch: scratch)
        guard batch.batch.sizeInBytes <= self.rules.messageBytesMax else {
            throw Self.tooLarge(batch.batch.sizeInBytes, max: self.rules.messageBytesMax)
        }
        return batch
    }

    private static var oldProducersLackZstd: RecordError {
        RecordError(
            .unsupportedCompression, "Produce requests before version 7 are not allowed to use ZStandard compression")
    }

    private static var hasMoreThanOneBatch: RecordError {
        RecordError(.invalidRecord, "Compressed outer record has more than one batch")
    }
}

extension BatchVerdict {
    /// The batch to append, rewritten if the topic uses another compression.
    fileprivate func run(scratch: CompressionScratch) throws(RecordError) -> ValidatedBatch {
        switch self {
        case .append(let batch): batch
        case .rewrite(let rewrite): try rewrite.run(scratch: scratch)
        }
    }
}
