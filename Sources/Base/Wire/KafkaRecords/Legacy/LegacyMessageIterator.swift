import Core

/// Iterates over the messages in an entry of format 0 or 1: the message itself, or its compressed inner messages.
///
/// Their offsets are absolute. With LogAppendTime, they have the timestamp of the entry.
package struct LegacyMessageIterator {
    /// The message of the entry.
    package let outer: LegacyMessage
    private var scanner: LogEntryScanner?
    /// Added to the offsets of the inner messages.
    private var baseOffset: Offset = 0
    private var isDone = false

    /// Decompresses the messages if necessary, into memory of `scratch`.
    ///
    /// Throws the same errors as `LegacyMessage`, `invalidCompression`, or `decompressedTooLarge` above `limit` bytes.
    package init(
        _ entry: LegacyEntry, scratch: CompressionScratch, limit: Int = RecordIterator.decompressedBytesMax
    ) throws(RecordError) {
        self.outer = try LegacyMessage(reading: entry)
        guard self.outer.compression != .none else { return }
        guard let value = self.outer.value else {
            throw RecordError(.invalidRecord, "Found invalid compressed record set with null value")
        }
        let hasOldChecksum = self.outer.magic == 0 && self.outer.compression == .lz4
        let messages = LogEntryScanner(
            try scratch.decompress(
                hasOldChecksum ? LZ4FrameHeader.repaired(value) : value, codec: self.outer.compression, limit: limit))
        self.scanner = messages
        // Offsets of format 1 are relative to the first message, and the outer message has the absolute offset of the
        // last one.
        if self.outer.magic == 1, let last = try Self.lastOffset(messages) {
            self.baseOffset = Offset(self.outer.offset.rawValue &- last.rawValue)
        }
    }

    /// The next message, or nil at the end.
    ///
    /// Throws an error if it is damaged, has another format than the entry, or is compressed itself. Do not use the
    /// iterator after an error.
    package mutating func next() throws(RecordError) -> LegacyMessage? {
        guard self.scanner != nil else {
            defer { self.isDone = true }
            return self.isDone ? nil : self.outer
        }
        guard let entry = try self.scanner?.next() else { return nil }
        guard case .legacy(let inner) = entry, inner.magic == self.outer.magic else {
            throw RecordError(.invalidRecord, "A record's magic does not match outer magic \(self.outer.magic)")
        }
        var message = try LegacyMessage(reading: inner)
        guard message.compression == .none else {
            throw RecordError(
                .invalidRecord,
                "Compressed outer record should not have an inner record with a compression attribute set")
        }
        message.offset = Offset(self.baseOffset.rawValue &+ message.offset.rawValue)
        if self.outer.timestampType == .logAppendTime {
            message.timestampType = .logAppendTime
            message.timestamp = self.outer.timestamp
        }
        return message
    }

    private static func lastOffset(_ messages: LogEntryScanner) throws(RecordError) -> Offset? {
        var scanner = messages
        var last: Offset?
        while case .legacy(let entry)? = try scanner.next() { last = entry.offset }
        return last
    }
}
