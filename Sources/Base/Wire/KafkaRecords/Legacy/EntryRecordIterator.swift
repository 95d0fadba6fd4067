package import Core

/// Iterates over the records of a log entry of any format. Used for logs that may contain old formats.
package struct EntryRecordIterator {
    private enum Source {
        case batch(RecordIterator)
        case legacy(LegacyMessageIterator)
    }

    private var source: Source
    package let compression: CompressionCodec
    package let timestampType: TimestampType

    /// Decompresses the records if necessary, into memory of `scratch`. Throws the same errors as `RecordIterator`.
    package init(
        _ entry: LogEntry, scratch: CompressionScratch, limit: Int = RecordIterator.decompressedBytesMax
    ) throws(RecordError) {
        switch entry {
        case .batch(let batch):
            self.source = .batch(try RecordIterator(batch, scratch: scratch, limit: limit))
            self.compression = batch.header.compression ?? .none
            self.timestampType = batch.header.timestampType
        case .legacy(let entry):
            let messages = try LegacyMessageIterator(entry, scratch: scratch, limit: limit)
            self.source = .legacy(messages)
            self.compression = messages.outer.compression
            self.timestampType = messages.outer.timestampType
        }
    }

    /// Reads the records of the entry at the start of `bytes`. Throws `corruptBatch` if it is not complete.
    package init(
        at bytes: ByteSlice, scratch: CompressionScratch, limit: Int = RecordIterator.decompressedBytesMax
    ) throws(RecordError) {
        var scanner = LogEntryScanner(bytes)
        guard let entry = try scanner.next() else {
            throw RecordError(.corruptBatch, "\(bytes.count) bytes do not contain a complete entry")
        }
        try self.init(entry, scratch: scratch, limit: limit)
    }

    /// The next record at or after `offset`, or nil if there is none. It is faster than reading the earlier ones.
    package mutating func next(from offset: Offset) throws(RecordError) -> Record? {
        if case .batch(var records) = self.source {
            records.skip(to: offset)
            self.source = .batch(records)
        }
        while let record = try self.next() {
            if record.offset >= offset { return record }
        }
        return nil
    }

    /// The next record, or nil at the end. Do not use the iterator after an error.
    package mutating func next() throws(RecordError) -> Record? {
        switch self.source {
        case .batch(var records):
            let record = try records.next()
            self.source = .batch(records)
            return record
        case .legacy(var messages):
            let message = try messages.next()
            self.source = .legacy(messages)
            return message.map { message in
                Record(
                    offset: message.offset, timestamp: message.timestamp, sequence: .none, key: message.key,
                    value: message.value, headers: .empty)
            }
        }
    }
}
