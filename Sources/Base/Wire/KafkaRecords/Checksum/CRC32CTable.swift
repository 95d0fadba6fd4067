/// CRC-32C with tables, eight bytes at a time: about 2 GB/s on one core.
package enum CRC32CTable {
    /// Eight tables of 256 entries: entry `256 * k + b` is the register after byte `b` and `k` zero bytes.
    private static let entries: [UInt32] = {
        let reversedPolynomial: UInt32 = 0x82f6_3b78
        var entries = [UInt32](repeating: 0, count: 8 * 256)
        for byte in 0..<256 {
            var register = UInt32(byte)
            for _ in 0..<8 {
                register = register & 1 == 1 ? (register >> 1) ^ reversedPolynomial : register >> 1
            }
            entries[byte] = register
        }
        for index in 256..<entries.count {
            let before = entries[index - 256]
            entries[index] = (before >> 8) ^ entries[Int(before & 0xff)]
        }
        return entries
    }()

    /// The checksum of `bytes`, or of the bytes of `previous` followed by `bytes`.
    package static func checksum(of bytes: UnsafeRawBufferPointer, continuing previous: UInt32 = 0) -> UInt32 {
        self.entries.withUnsafeBufferPointer { table in
            var register = ~previous
            var position = 0
            while bytes.count - position >= 8 {
                let first = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self))
                let low = first ^ register
                let high = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position + 4, as: UInt32.self))
                register =
                    table[7 * 256 + Int(low & 0xff)] ^ table[6 * 256 + Int((low >> 8) & 0xff)]
                    ^ table[5 * 256 + Int((low >> 16) & 0xff)] ^ table[4 * 256 + Int(low >> 24)]
                    ^ table[3 * 256 + Int(high & 0xff)] ^ table[2 * 256 + Int((high >> 8) & 0xff)]
                    ^ table[256 + Int((high >> 16) & 0xff)] ^ table[Int(high >> 24)]
                position += 8
            }
            for byte in bytes[position...] {
                register = (register >> 8) ^ table[Int((register ^ UInt32(byte)) & 0xff)]
            }
            return ~register
        }
    }
}
