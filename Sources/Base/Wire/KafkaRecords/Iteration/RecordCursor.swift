/// Reads the varints of records from raw memory.
///
/// A read past the end or a varint that is too long sets `hasFailed` and returns 0, and all further reads fail. The
/// caller checks once per record instead of once per field.
struct RecordCursor {
    private(set) var next: UnsafeRawPointer
    let end: UnsafeRawPointer
    private(set) var hasFailed = false

    /// The `count` bytes at `start` must remain valid while the cursor is used.
    init(start: UnsafeRawPointer, count: Int) {
        self.next = start
        self.end = start + count
    }

    var remaining: Int { self.end - self.next }

    @inline(__always)
    mutating func readUnsignedVarint() -> UInt32 {
        let value = self.readUnsignedVarlong()
        if value > UInt64(UInt32.max) { self.fail() }
        return UInt32(truncatingIfNeeded: value)
    }

    @inline(__always)
    mutating func readUnsignedVarlong() -> UInt64 {
        // Nearly all fields have one or two bytes, so these branches are predicted well.
        if self.next < self.end {
            let first = self.next.load(as: UInt8.self)
            if first < 0x80 {
                self.next += 1
                return UInt64(first)
            }
            if self.remaining >= 2 {
                let second = self.next.load(fromByteOffset: 1, as: UInt8.self)
                if second < 0x80 {
                    self.next += 2
                    return UInt64(first & 0x7f) | UInt64(second) << 7
                }
            }
        }
        let (value, size) = Self.wideVarlong(self.next, count: self.remaining)
        if size == 0 { self.fail() } else { self.next += size }
        return value
    }

    /// Reads a zigzag-encoded 32-bit varint.
    @inline(__always)
    mutating func readVarint() -> Int32 {
        let raw = self.readUnsignedVarint()
        return Int32(bitPattern: raw >> 1) ^ -Int32(bitPattern: raw & 1)
    }

    /// Reads a zigzag-encoded 64-bit varint.
    @inline(__always)
    mutating func readVarlong() -> Int64 {
        let raw = self.readUnsignedVarlong()
        return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
    }

    @inline(__always)
    mutating func readByte() -> UInt8 {
        guard self.next < self.end else {
            self.fail()
            return 0
        }
        let byte = self.next.load(as: UInt8.self)
        self.next += 1
        return byte
    }

    /// Skips `count` bytes, or none if `count` is negative (null).
    @inline(__always)
    mutating func skip(_ count: Int32) {
        guard count > 0 else { return }
        guard Int(count) <= self.remaining else {
            self.fail()
            return
        }
        self.next += Int(count)
    }

    mutating func fail() {
        self.hasFailed = true
        self.next = self.end
    }

    /// Decodes the varint at `start` and returns it with its size in bytes, or 0 and 0 if it is longer than `count`
    /// bytes or 64 bits.
    ///
    /// It is a static function so that the caller's cursor can stay in registers.
    @inline(never)
    private static func wideVarlong(_ start: UnsafeRawPointer, count: Int) -> (value: UInt64, size: Int) {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        for size in 0..<min(count, 10) {
            let byte = start.load(fromByteOffset: size, as: UInt8.self)
            // The tenth byte has only one bit of the value.
            if shift == 63, byte > 1 { break }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return (value, size + 1) }
            shift += 7
        }
        return (0, 0)
    }
}
