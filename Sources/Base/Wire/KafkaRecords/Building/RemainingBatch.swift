package import Core

/// The batch that remains after compaction has removed some records.
///
/// The remaining records are copied unchanged, because their offsets and sequence numbers are relative to the header.
/// Only a new base timestamp changes them.
package struct RemainingBatch: ~Copyable {
    private var writer: ByteWriter

    /// - Parameter capacity: the expected size of the records in bytes.
    package init(capacity: Int) {
        self.writer = ByteWriter(capacity: RecordBatchHeader.size + capacity)
        for _ in 0..<RecordBatchHeader.size { self.writer.writeInteger(UInt8(0)) }
    }

    /// Adds consecutive records.
    package mutating func append(_ records: UnsafeRawBufferPointer) {
        self.writer.writeBytes(records)
    }

    /// Adds a record of `records` with another timestamp delta.
    package mutating func append(
        _ record: ScannedRecord, of records: UnsafeRawBufferPointer, timestampDelta: Int64
    ) {
        let rest = UnsafeRawBufferPointer(rebasing: records[record.afterTimestamp..<record.range.upperBound])
        let zigzag = UInt64(bitPattern: (timestampDelta << 1) ^ (timestampDelta >> 63))
        // The maximum size of a record leaves space for a timestamp of ten bytes.
        self.writer.writeVarint(Int32(clamping: 1 + ByteWriter.unsignedVarlongSize(zigzag) + rest.count))
        self.writer.writeInteger(records[record.attributes])
        self.writer.writeUnsignedVarlong(zigzag)
        self.writer.writeBytes(rest)
    }

    /// Creates the batch with `header`, sets its length and checksum, and compresses the records as the header says.
    ///
    /// Throws `messageTooLarge` if the batch is too large for the format.
    package consuming func finish(
        _ header: RecordBatchHeader, scratch: CompressionScratch
    ) throws(RecordError) -> ByteSlice {
        guard let codec = header.compression else {
            throw RecordError(.unsupportedCompression, "attributes \(header.attributes.rawValue) have an invalid codec")
        }
        guard self.writer.count <= Int(Int32.max) else {
            throw RecordError(.messageTooLarge, "\(self.writer.count) bytes are too large for a batch")
        }
        let plain = self.writer.finish()
        guard codec != .none else { return header.seal(over: plain) }
        let records = plain[RecordBatchHeader.size..<plain.count]
        return header.seal(
            over: try scratch.compress(records, setting: CompressionSetting(codec), reserved: RecordBatchHeader.size))
    }
}

extension RecordBatchHeader {
    /// The empty batch that remains if all records were removed. It keeps the offsets, sequence numbers, leader epoch
    /// and largest timestamp.
    package var withoutRecords: ByteSlice {
        var header = self
        header.attributes = RecordBatchAttributes(
            timestampType: self.timestampType, isTransactional: self.isTransactional, isControl: self.isControl)
        header.baseTimestamp = .none
        header.recordCount = 0
        return header.seal(over: ByteSlice([UInt8](repeating: 0, count: Self.size)))
    }

    /// This header with a delete horizon: the time after which compaction may remove the batch's tombstones and markers
    /// (KIP-534). It is also the base of the timestamp deltas.
    package func stamped(deleteHorizon: Timestamp) -> RecordBatchHeader {
        var header = self
        header.attributes = RecordBatchAttributes(
            compression: self.compression ?? .none, timestampType: self.timestampType,
            isTransactional: self.isTransactional, isControl: self.isControl, hasDeleteHorizon: true)
        header.baseTimestamp = deleteHorizon
        return header
    }
}
