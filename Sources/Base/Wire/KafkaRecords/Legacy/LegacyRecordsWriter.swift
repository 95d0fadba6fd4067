package import Core

/// Converts entries of a log to messages of format 0 or 1 for old consumers.
///
/// Like Kafka 3.9, it omits control batches, record headers, and uncompressed records before the fetch offset, on which
/// some versions of librdkafka rely. Compressed records stay compressed, except with zstd, which old consumers do not
/// support.
package struct LegacyRecordsWriter: ~Copyable {
    /// The message format and the fetch size of a consumer.
    package struct Reader: Hashable, Sendable {
        /// How to return a first message that is larger than the fetch size.
        package enum LargeMessage: Hashable, Sendable {
            case whole
            /// Truncates the message. The consumer then fetches it again with a larger size.
            case cut
            case leftOut
        }

        /// The latest format that the consumer supports: 0 or 1.
        package var magic: Int8
        package var firstOffset: Offset
        /// The maximum number of bytes. Messages that do not fit are left for the next fetch.
        package var bytesMax: Int
        package var largeMessage: LargeMessage

        package init(magic: Int8, firstOffset: Offset, bytesMax: Int, largeMessage: LargeMessage) {
            self.magic = magic
            self.firstOffset = firstOffset
            self.bytesMax = max(0, bytesMax)
            self.largeMessage = largeMessage
        }
    }

    private let reader: Reader
    private var writer: ByteWriter
    /// Whether the fetch size was reached. The remaining records are left for the next fetch.
    package private(set) var isFull = false
    /// The offset after the converted entries, for consumers that got no message from them.
    package private(set) var nextOffset: Offset

    package init(for reader: Reader) {
        self.reader = reader
        self.writer = ByteWriter(capacity: min(reader.bytesMax, 64 << 10))
        self.nextOffset = reader.firstOffset
    }

    package var isEmpty: Bool { self.writer.count == 0 }

    /// The converted messages.
    package consuming func finish() -> ByteSlice { self.writer.finish() }

    /// Adds the complete entries of a part of a log until the fetch size is reached.
    ///
    /// Throws `unsupportedCompression` if the first records are compressed with zstd, or an error from reading them.
    package mutating func add(_ bytes: ByteSlice, scratch: CompressionScratch) throws(RecordError) {
        var scanner = LogEntryScanner(bytes)
        while !self.isFull, let entry = try scanner.next() {
            switch entry {
            case .legacy(let message) where message.magic <= self.reader.magic:
                let start = self.writer.count
                self.writer.writeRaw(message.bytes)
                self.limit(from: start)
                self.passed(message.offset)
            case .legacy(let message):
                try self.convert(entry, scratch)
                self.passed(message.offset)
            case .batch(let batch):
                // The messages get new checksums, which would hide the damage from the consumer.
                if !batch.hasValidChecksum {
                    guard self.isEmpty else {
                        self.isFull = true
                        return
                    }
                    throw RecordError(.corruptBatch, "The checksum of a stored batch is wrong")
                }
                if batch.header.compression == .zstd, !batch.header.isControl {
                    // The consumer gets the messages before this one. Its next fetch returns the error.
                    guard self.isEmpty else { return self.isFull = true }
                    throw RecordError(
                        .unsupportedCompression, "Down-conversion of zstandard-compressed batches is not supported")
                }
                if !batch.header.isControl { try self.convert(entry, scratch) }
                self.passed(batch.header.lastOffset)
            }
        }
    }

    private mutating func passed(_ lastOffset: Offset) {
        self.nextOffset = max(self.nextOffset, Offset(lastOffset.rawValue &+ 1))
    }

    private mutating func convert(_ entry: LogEntry, _ scratch: CompressionScratch) throws(RecordError) {
        var records = try EntryRecordIterator(entry, scratch: scratch)
        if records.compression != .none {
            guard let outer = try self.compressed(&records, scratch) else { return }
            guard self.isEmpty, self.reader.largeMessage == .cut, !self.fits(outer) else { return self.write(outer) }
            // A truncated compressed message would be useless, so send the messages individually.
            records = try EntryRecordIterator(entry, scratch: scratch)
        }
        while !self.isFull, let record = try records.next() {
            guard record.offset >= self.reader.firstOffset else { continue }
            self.write(self.message(record, records.timestampType))
        }
    }

    /// One message with all records, compressed with their codec; nil if the consumer needs none of them.
    private func compressed(
        _ records: inout EntryRecordIterator, _ scratch: CompressionScratch
    ) throws(RecordError) -> LegacyMessage? {
        var inner = ByteWriter(capacity: 64 << 10)
        var first: Offset?
        var last: LegacyMessage?
        var maxTimestamp = Timestamp.none
        while let record = try records.next() {
            var message = self.message(record, records.timestampType)
            last = message
            let base = first ?? record.offset
            first = base
            // Inner offsets are relative to the first message in format 1 and absolute in format 0.
            if self.reader.magic == 1 { message.offset = Offset(record.offset.rawValue &- base.rawValue) }
            inner.writeLegacyMessage(message)
            maxTimestamp = max(maxTimestamp, record.timestamp)
        }
        // Compaction may have removed the last records of the batch. The consumer would never get past the others.
        guard var outer = last, outer.offset >= self.reader.firstOffset else { return nil }
        let codec = records.compression
        let value = try scratch.compress(inner.finish(), setting: CompressionSetting(codec), reserved: 0)
        outer.compression = codec
        outer.timestamp = maxTimestamp
        outer.key = nil
        outer.value = self.reader.magic == 0 && codec == .lz4 ? LZ4FrameHeader.spoiled(value) : value
        return outer
    }

    private func fits(_ message: LegacyMessage) -> Bool {
        message.sizeInBytes <= self.reader.bytesMax
    }

    private func message(_ record: Record, _ timestampType: TimestampType) -> LegacyMessage {
        LegacyMessage(
            offset: record.offset, magic: self.reader.magic, timestampType: timestampType, timestamp: record.timestamp,
            key: record.key, value: record.value)
    }

    private mutating func write(_ message: LegacyMessage) {
        let start = self.writer.count
        self.writer.writeLegacyMessage(message)
        self.limit(from: start)
    }

    /// Removes or truncates the message at `start` if it exceeds the fetch size.
    private mutating func limit(from start: Int) {
        guard self.writer.count > self.reader.bytesMax else { return }
        self.isFull = true
        guard start == 0 else { return self.writer.count = start }
        switch self.reader.largeMessage {
        case .whole: break
        case .cut: self.writer.count = self.reader.bytesMax
        case .leftOut: self.writer.count = 0
        }
    }
}
