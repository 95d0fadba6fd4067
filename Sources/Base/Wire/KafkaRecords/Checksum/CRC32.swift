import CZlib

/// CRC-32, the checksum of messages of formats 0 and 1.
package enum CRC32 {
    package static func checksum(of bytes: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: crc32_z(0, bytes.bindMemory(to: UInt8.self).baseAddress, bytes.count))
    }
}
