import CXXHash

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
        guard frame.count > end else { return frame }
        return frame.withUnsafeBytes { bytes in
            let copy = ByteSlice(copying: bytes)
            let hash = XXH32(frame.pointer + coveredStart, end - coveredStart, 0)
            copy.storage.base.storeBytes(of: UInt8(truncatingIfNeeded: hash >> 8), toByteOffset: end, as: UInt8.self)
            return copy
        }
    }
}
