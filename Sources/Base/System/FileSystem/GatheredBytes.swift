public import Core
public import Glibc

/// Pieces of memory for one system call on a file.
///
/// The owner reuses it for each write, so that no memory is allocated. It does not retain the memory: the owner must
/// retain the slices until the write has returned.
public struct GatheredBytes {
    public private(set) var pieces: [iovec] = []
    /// Length of all pieces in bytes.
    public private(set) var count = 0

    public init() {}

    /// Adds bytes, which must remain valid until the write has returned.
    @inlinable
    public mutating func append(_ slice: ByteSlice) {
        self.append(UnsafeRawBufferPointer(start: slice.pointer, count: slice.count))
    }

    /// Adds bytes, which must remain valid until the write has returned.
    public mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > 0 else { return }
        let start = UnsafeMutableRawPointer(mutating: bytes.baseAddress)
        if let last = self.pieces.last, last.iov_base + last.iov_len == start {
            self.pieces[self.pieces.count - 1].iov_len += bytes.count
        } else {
            self.pieces.append(iovec(iov_base: start, iov_len: bytes.count))
        }
        self.count += bytes.count
    }

    /// The bytes at some positions.
    subscript(positions: Range<Int>) -> GatheredBytes {
        var part = GatheredBytes()
        var start = 0
        for piece in self.pieces {
            let range = (positions.lowerBound - start..<positions.upperBound - start).clamped(to: 0..<piece.iov_len)
            part.append(UnsafeRawBufferPointer(start: piece.iov_base + range.lowerBound, count: range.count))
            start += piece.iov_len
        }
        return part
    }

    /// The positions of the longest series of whole blocks of a file that are also whole blocks in memory.
    ///
    /// - Parameter offset: that of the first byte in the file.
    func alignedPositions(at offset: Int) -> Range<Int> {
        let mask = OpenFile.blockBytes - 1
        var longest = 0..<0
        var series = 0..<0
        var start = 0
        for piece in self.pieces {
            defer { start += piece.iov_len }
            let first = start + (-(offset + start) & mask)
            let end = start + piece.iov_len - ((offset + start + piece.iov_len) & mask)
            guard first < end, (Int(bitPattern: piece.iov_base) - offset - start) & mask == 0 else { continue }
            series = (first == series.upperBound ? series.lowerBound : first)..<end
            if series.count > longest.count { longest = series }
        }
        return longest
    }

    public mutating func removeAll() {
        self.pieces.removeAll(keepingCapacity: true)
        self.count = 0
    }
}
