import CISAL

/// CRC-32C (Castagnoli), the checksum of record batches and producer snapshots.
///
/// Uses ISA-L, about 20 GB/s on one core.
package enum CRC32C {
    /// The checksum of `bytes`, or of the bytes of `previous` followed by `bytes`.
    package static func checksum(of bytes: UnsafeRawBufferPointer, continuing previous: UInt32 = 0) -> UInt32 {
        guard let start = bytes.baseAddress else { return previous }
        return ~apus_isal_crc32c(~previous, start, bytes.count)
    }
}
