import CZlib

/// CRC-32, the checksum of messages of formats 0 and 1.
package enum CRC32 {
    /// The checksum of `bytes`, or of the bytes of `previous` followed by `bytes`.
    package static func checksum(of bytes: UnsafeRawBufferPointer, continuing previous: UInt32 = 0) -> UInt32 {
        guard let start = bytes.bindMemory(to: UInt8.self).baseAddress else { return previous }
        return UInt32(truncatingIfNeeded: crc32_z(UInt(previous), start, bytes.count))
    }
}
