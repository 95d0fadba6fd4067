package import Core

/// A record of a batch. Key, value and headers are slices of the batch or of its decompressed records.
///
/// Layout: length varint, attributes 1 (unused), timestamp delta varlong, offset delta varint, key and value each with
/// a varint length (negative for null), header count varint, headers.
package struct Record: Sendable {
    package var offset: Offset
    package var timestamp: Timestamp
    /// `none` if the producer is not idempotent.
    package var sequence: SequenceNumber
    package var key: ByteSlice?
    package var value: ByteSlice?
    package var headers: RecordHeaders
}

/// A header of a record. Keys may be repeated, and the value may be null.
package struct RecordHeader: Hashable, Sendable {
    /// UTF-8.
    package var key: ByteSlice
    package var value: ByteSlice?

    package init(key: ByteSlice, value: ByteSlice?) {
        self.key = key
        self.value = value
    }

    package var name: String { self.key.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}

/// The headers of a record, decoded lazily.
package struct RecordHeaders: Sequence, Sendable {
    package let count: Int
    /// The encoded headers without their count. They were validated when the record was read.
    let bytes: ByteSlice

    package static var empty: RecordHeaders { RecordHeaders(count: 0, bytes: .empty) }

    package func makeIterator() -> Iterator { Iterator(left: self.count, rest: self.bytes) }

    package struct Iterator: IteratorProtocol {
        fileprivate var left: Int
        fileprivate var rest: ByteSlice

        package mutating func next() -> RecordHeader? {
            guard self.left > 0 else { return nil }
            self.left -= 1
            let key = self.readBytes() ?? .empty
            return RecordHeader(key: key, value: self.readBytes())
        }

        private mutating func readBytes() -> ByteSlice? {
            let (length, size) = self.rest.withUnsafeBytes { bytes in
                guard let start = bytes.baseAddress else { return (Int32(-1), 0) }
                var cursor = RecordCursor(start: start, count: bytes.count)
                let length = cursor.readVarint()
                return (length, bytes.count - cursor.remaining)
            }
            let end = size + Int(Swift.max(length, 0))
            let field = self.rest[size..<end]
            self.rest = self.rest[end..<self.rest.count]
            return length < 0 ? nil : field
        }
    }
}
