package import Core

/// A message of format 0 or 1, as used by clients before Kafka 0.11.
///
/// Layout: offset 8, length 4, CRC-32 of the rest 4, magic 1, attributes 1, in format 1 timestamp 8, then key and
/// value, each with a 4-byte length (-1 for null). Attributes: bits 0-2 codec, in format 1 bit 3 timestamp type. With a
/// codec, the value contains compressed messages. Source: Kafka's documentation of its old message formats; KIP-31,
/// KIP-32.
package struct LegacyMessage: Sendable {
    /// In a compressed message of format 1, offsets are relative to the first inner message.
    package var offset: Offset
    /// 0 or 1.
    package var magic: Int8
    package var compression = CompressionCodec.none
    package var timestampType = TimestampType.createTime
    /// `none` in format 0.
    package var timestamp: Timestamp
    package var key: ByteSlice?
    package var value: ByteSlice?

    /// The position of the magic, the first field that the checksum covers.
    fileprivate static let checksummedStart = 16
    private static let compressionMask: UInt8 = 0x07
    private static let timestampTypeBit: UInt8 = 0x08

    package init(
        offset: Offset, magic: Int8, compression: CompressionCodec = .none,
        timestampType: TimestampType = .createTime, timestamp: Timestamp, key: ByteSlice?, value: ByteSlice?
    ) {
        self.offset = offset
        self.magic = magic
        self.compression = compression
        self.timestampType = timestampType
        self.timestamp = magic == 0 ? .none : timestamp
        self.key = key
        self.value = value
    }

    /// Reads `entry`. Key and value share its bytes.
    ///
    /// Throws `corruptBatch` for a wrong checksum, `unsupportedCompression` for an invalid codec, and `invalidRecord`
    /// if key and value do not fit into the message.
    package init(reading entry: LegacyEntry) throws(RecordError) {
        guard entry.hasValidChecksum else {
            throw RecordError(.corruptBatch, "Record is corrupt: wrong checksum of the message at \(entry.offset)")
        }
        self.offset = entry.offset
        self.magic = entry.magic
        var reader = ByteReader(entry.bytes)
        reader.position = Self.checksummedStart + 1
        let attributes: UInt8
        do throws(DecodeError) {
            attributes = try reader.readInteger(UInt8.self)
            self.timestamp = entry.magic == 0 ? .none : Timestamp(try reader.readInt64())
            self.key = try reader.readNullableBytes(compact: false)
            self.value = try reader.readNullableBytes(compact: false)
            try reader.expectEnd()
        } catch {
            throw RecordError(.invalidRecord, "the message at \(entry.offset) is invalid: \(error)")
        }
        guard let codec = CompressionCodec(rawValue: Int8(attributes & Self.compressionMask)) else {
            throw RecordError(.unsupportedCompression, "Attributes \(attributes) have an invalid codec")
        }
        self.compression = codec
        if entry.magic == 1, attributes & Self.timestampTypeBit != 0 { self.timestampType = .logAppendTime }
    }

    /// The total length in bytes.
    var sizeInBytes: Int {
        Self.checksummedStart + 2 + (self.magic == 1 ? 8 : 0) + 8 + (self.key?.count ?? 0) + (self.value?.count ?? 0)
    }

    fileprivate var attributes: UInt8 {
        UInt8(self.compression.rawValue)
            | (self.magic == 1 && self.timestampType == .logAppendTime ? Self.timestampTypeBit : 0)
    }
}

extension LegacyEntry {
    /// The position of the checksum.
    private static let checksumPosition = 12

    /// Whether the checksum is correct.
    package var hasValidChecksum: Bool {
        self.bytes.withUnsafeBytes { bytes in
            let stored = UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: Self.checksumPosition, as: UInt32.self))
            return stored == CRC32.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[(Self.checksumPosition + 4)...]))
        }
    }

    /// A header of a batch with one record at the position of this message, for code that needs only the offsets of an
    /// entry. Like its offset, it represents the last inner message of a compressed message.
    package var header: RecordBatchHeader {
        var header = RecordBatchHeader(
            baseOffset: self.offset, batchLength: Int32(self.bytes.count - RecordBatchHeader.lengthPrefixSize),
            leaderEpoch: .unknown, crc: 0, attributes: RecordBatchAttributes(), lastOffsetDelta: 0,
            baseTimestamp: self.timestamp, maxTimestamp: self.timestamp, recordCount: 1)
        header.magic = self.magic
        return header
    }
}

extension ByteWriter {
    /// Writes a message with its length and checksum.
    mutating func writeLegacyMessage(_ message: LegacyMessage) {
        let start = self.count
        self.writeInt64(message.offset.rawValue)
        self.writeInt32(0)
        self.writeInt32(0)
        self.writeInt8(message.magic)
        self.writeInteger(message.attributes)
        if message.magic == 1 { self.writeInt64(message.timestamp.rawValue) }
        self.writeNullableBytes(message.key, compact: false)
        self.writeNullableBytes(message.value, compact: false)
        let size = self.count - start - RecordBatchHeader.lengthPrefixSize
        precondition(size <= Int(Int32.max), "the message is too large")
        self.overwriteInt32(Int32(size), at: start + 8)
        let checksum = self.withUnsafeBytes { bytes in
            CRC32.checksum(of: UnsafeRawBufferPointer(rebasing: bytes[(start + LegacyMessage.checksummedStart)...]))
        }
        self.overwriteInt32(Int32(bitPattern: checksum), at: start + 12)
    }
}
