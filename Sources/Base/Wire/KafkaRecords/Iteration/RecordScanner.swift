/// The positions of a record in memory. Using positions instead of slices avoids reference counting.
package struct ScannedRecord {
    /// The whole record including its length.
    package var range: Range<Int>
    /// The position of the attributes. The timestamp delta follows them.
    var attributes: Int
    /// The position after the timestamp delta.
    var afterTimestamp: Int
    package var timestampDelta: Int64
    package var offsetDelta: Int32
    /// The position of the key; empty if it is null.
    package var key: Range<Int>
    package var hasKey: Bool
    package var hasValue: Bool
}

/// Iterates over uncompressed records as fast as possible, for compaction.
///
/// Never reads past the end. Does not parse headers.
package struct RecordScanner {
    private let bytes: UnsafeRawBufferPointer
    /// The position after the last record.
    package private(set) var position = 0

    /// - Parameter bytes: must remain valid while the scanner is used.
    package init(_ bytes: UnsafeRawBufferPointer) {
        self.bytes = bytes
    }

    /// Whether all bytes were complete records.
    package var isAtEnd: Bool { self.position == self.bytes.count }

    /// The next record, or nil at the end or if it is invalid.
    package mutating func next() -> ScannedRecord? {
        guard self.position < self.bytes.count, let start = self.bytes.baseAddress else { return nil }
        var cursor = RecordCursor(start: start + self.position, count: self.bytes.count - self.position)
        let length = cursor.readVarint()
        guard !cursor.hasFailed, length > 0, Int(length) <= cursor.remaining else { return nil }
        let attributes = cursor.next - start
        let end = attributes + Int(length)
        _ = cursor.readByte()
        let timestampDelta = cursor.readVarlong()
        let afterTimestamp = cursor.next - start
        let offsetDelta = cursor.readVarint()
        let keyCount = cursor.readVarint()
        let key = cursor.next - start
        cursor.skip(keyCount)
        let valueCount = cursor.readVarint()
        cursor.skip(valueCount)
        guard !cursor.hasFailed, cursor.next - start <= end else { return nil }
        defer { self.position = end }
        return ScannedRecord(
            range: self.position..<end, attributes: attributes, afterTimestamp: afterTimestamp,
            timestampDelta: timestampDelta, offsetDelta: offsetDelta, key: key..<key + Int(max(keyCount, 0)),
            hasKey: keyCount >= 0, hasValue: valueCount >= 0)
    }
}
