/// Converts the header checksum of LZ4 frames for Kafka's first clients, which computed it incorrectly.
///
/// It should cover only the frame descriptor. In messages of format 0 it also covers the magic number. Readers of that
/// format expect that or ignore the checksum, and readers of all later formats reject it (KIP-57).
enum LZ4FrameHeader {
    /// The frame with a correct checksum, for our decompressor.
    static func repaired(_ frame: ByteSlice) -> ByteSlice {
        self.sealed(frame, coveredStart: self.descriptorStart)
    }

    /// The frame with the checksum of format 0.
    static func spoiled(_ frame: ByteSlice) -> ByteSlice {
        self.sealed(frame, coveredStart: 0)
    }

    /// The position of the descriptor after the magic number. Layout: flags 1, block size 1, then optional fields.
    private static let descriptorStart = 4
    private static let contentSizeFlag: UInt8 = 0x08
    private static let dictionaryFlag: UInt8 = 0x01

    /// A copy whose checksum covers the bytes from `coveredStart` on, or `frame` itself if its header is incomplete.
    private static func sealed(_ frame: ByteSlice, coveredStart: Int) -> ByteSlice {
        guard frame.count > self.descriptorStart else { return frame }
        let flags = (frame.pointer + self.descriptorStart).load(as: UInt8.self)
        let end =
            self.descriptorStart + 2 + (flags & self.contentSizeFlag != 0 ? 8 : 0)
            + (flags & self.dictionaryFlag != 0 ? 4 : 0)
        guard frame.count > end, end - coveredStart < 16 else { return frame }
        return frame.withUnsafeBytes { bytes in
            let copy = ByteSlice(copying: bytes)
            let covered = UnsafeRawBufferPointer(rebasing: bytes[coveredStart..<end])
            copy.storage.base.storeBytes(
                of: UInt8(truncatingIfNeeded: self.shortHash(of: covered) >> 8), toByteOffset: end, as: UInt8.self)
            return copy
        }
    }

    /// xxHash32 with seed 0 for fewer than 16 bytes.
    private static func shortHash(of bytes: UnsafeRawBufferPointer) -> UInt32 {
        precondition(bytes.count < 16)
        let primes: (UInt32, UInt32, UInt32, UInt32, UInt32) = (
            2_654_435_761, 2_246_822_519, 3_266_489_917, 668_265_263, 374_761_393
        )
        var hash = primes.4 &+ UInt32(bytes.count)
        var position = 0
        while position + 4 <= bytes.count {
            let word = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self))
            hash = self.rotated(hash &+ word &* primes.2, by: 17) &* primes.3
            position += 4
        }
        for byte in bytes[position...] { hash = self.rotated(hash &+ UInt32(byte) &* primes.4, by: 11) &* primes.0 }
        hash = (hash ^ hash >> 15) &* primes.1
        hash = (hash ^ hash >> 13) &* primes.2
        return hash ^ hash >> 16
    }

    private static func rotated(_ value: UInt32, by count: UInt32) -> UInt32 {
        value << count | value >> (32 - count)
    }
}
