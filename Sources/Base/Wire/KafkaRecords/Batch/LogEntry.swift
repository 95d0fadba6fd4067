package import Core

/// An entry of a log: a batch of format 2, or a message of an older format.
package enum LogEntry: Sendable {
    case batch(RecordBatchView)
    case legacy(LegacyEntry)

    /// The total length in bytes.
    package var sizeInBytes: Int {
        switch self {
        case .batch(let batch): batch.sizeInBytes
        case .legacy(let entry): entry.bytes.count
        }
    }
}

/// A message of format 0 or 1, which logs of brokers before Kafka 0.11 may contain. `LegacyMessage` and
/// `LegacyMessageIterator` read its contents.
///
/// Layout: offset 8, length 4, then that many bytes: CRC 4, magic 1, attributes 1, and the fields of the format. A
/// compressed message has the offset of its last inner message.
package struct LegacyEntry: Sendable {
    package let offset: Offset
    /// 0 or 1.
    package let magic: Int8
    /// The whole entry, including offset and length.
    package let bytes: ByteSlice

    /// Creates an entry from all of `bytes`.
    package init(offset: Offset, magic: Int8, bytes: ByteSlice) {
        self.offset = offset
        self.magic = magic
        self.bytes = bytes
    }

    /// The minimum length of a message after the length field, in format 0.
    package static let lengthMin = 14

    /// The create time or append time. Format 0 has none.
    package var timestamp: Timestamp {
        guard self.magic == 1, self.bytes.count >= 26 else { return .none }
        let raw = self.bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: 18, as: Int64.self) }
        return Timestamp(Int64(bigEndian: raw))
    }
}
