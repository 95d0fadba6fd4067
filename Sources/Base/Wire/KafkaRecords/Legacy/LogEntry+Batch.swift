import Core

extension LogEntry {
    /// The entry as a batch of format 2. Old messages keep their offsets, timestamps and codec.
    ///
    /// Throws the errors of `LegacyMessageIterator`, or `corruptBatch` if the offsets of the messages are out of order.
    package func asBatch(scratch: CompressionScratch) throws(RecordError) -> RecordBatchView {
        switch self {
        case .batch(let batch): batch
        case .legacy(let entry): try entry.converted(scratch)
        }
    }
}

extension LegacyEntry {
    fileprivate func converted(_ scratch: CompressionScratch) throws(RecordError) -> RecordBatchView {
        var messages = try LegacyMessageIterator(self, scratch: scratch)
        var next = try messages.next()
        guard let base = next?.offset, base >= 0, base <= self.offset, self.offset < Offset(.max),
            self.offset - base < Int64(Int32.max)
        else { throw self.invalidOffsets }
        var options = RecordBatchBuilder.Options()
        options.baseOffset = base
        options.compression = CompressionSetting(messages.outer.compression)
        if messages.outer.timestampType == .logAppendTime { options.logAppendTime = messages.outer.timestamp }
        var builder = RecordBatchBuilder(options, capacity: self.bytes.count + RecordBatchHeader.size)
        while let message = next {
            guard message.offset >= builder.nextOffset, message.offset <= self.offset else { throw self.invalidOffsets }
            builder.append(offset: message.offset, timestamp: message.timestamp, key: message.key, value: message.value)
            next = try messages.next()
        }
        guard builder.nextOffset > self.offset, let bytes = try builder.finish(scratch: scratch) else {
            throw self.invalidOffsets
        }
        return try RecordBatchView(at: bytes)
    }

    private var invalidOffsets: RecordError {
        RecordError(.corruptBatch, "the messages in the entry at offset \(self.offset) have invalid offsets")
    }
}
