package import Core

/// The changes that a leader makes to the header of an appended batch.
///
/// The batch itself does not change: the new header is written to other memory, and the log writes it together with
/// `batch.records`. The checksum does not cover offset and epoch. Changing the timestamp requires a new checksum over
/// the batch.
package struct HeaderPatch: Hashable, Sendable {
    package enum Time: Hashable, Sendable {
        /// Not changed.
        case unchanged
        /// The largest timestamp of the records, if the producer's header has a wrong one.
        case createTime(max: Timestamp)
        /// The time of the append.
        case logAppendTime(Timestamp)
    }

    package var baseOffset: Offset
    package var leaderEpoch: LeaderEpoch
    package var time: Time = .unchanged

    /// The changed header of `batch`.
    package func header(for batch: RecordBatchView) -> RecordBatchHeader {
        var header = batch.header
        header.baseOffset = self.baseOffset
        header.leaderEpoch = self.leaderEpoch
        switch self.time {
        case .unchanged:
            return header
        case .createTime(let max):
            header.attributes.timestampType = .createTime
            header.maxTimestamp = max
        case .logAppendTime(let now):
            header.attributes.timestampType = .logAppendTime
            header.maxTimestamp = now
        }
        if header.attributes != batch.header.attributes || header.maxTimestamp != batch.header.maxTimestamp {
            header.crc = Self.checksum(of: header, over: batch)
        }
        return header
    }

    /// Writes the changed header to `destination`, which must have `RecordBatchHeader.size` bytes.
    package func write(for batch: RecordBatchView, to destination: UnsafeMutableRawPointer) {
        self.header(for: batch).write(to: destination)
    }

    /// The checksum of a batch with `header` and the records of `batch`.
    private static func checksum(of header: RecordBatchHeader, over batch: RecordBatchView) -> UInt32 {
        let front = withUnsafeTemporaryAllocation(byteCount: RecordBatchHeader.size, alignment: 8) { buffer in
            guard let start = buffer.baseAddress else { return CRC32C.checksum(of: UnsafeRawBufferPointer(buffer)) }
            header.write(to: start)
            return CRC32C.checksum(
                of: UnsafeRawBufferPointer(rebasing: buffer[RecordBatchHeader.checksummedStart...]))
        }
        return batch.records.withUnsafeBytes { CRC32C.checksum(of: $0, continuing: front) }
    }
}
