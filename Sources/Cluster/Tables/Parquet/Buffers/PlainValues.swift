import Glibc

/// The values of one column without its nulls, in Parquet's PLAIN encoding. A boolean takes a whole byte here.
final class PlainValues {
    let physical: PhysicalType
    /// The bytes of one value; 0 if each value follows its length of four bytes.
    let width: Int
    /// 0 unless the values are decimals.
    let decimalMax: Int128
    /// From `realloc`, which lets a large block grow without a copy.
    private var base: UnsafeMutableRawPointer?
    private var capacity = 0
    private var size = 0
    /// The position of each length, if the width is 0.
    private var starts: [Int] = []
    /// The greatest `size` before a truncation.
    private var peak = 0

    init(type: ColumnType) {
        let layout = type.layout
        self.physical = layout.physical
        self.width = layout.width
        self.decimalMax = type.decimalMax
    }

    deinit { free(self.base) }

    var count: Int { self.width == 0 ? self.starts.count : self.size / self.width }

    var byteCount: Int { self.size + 8 * self.starts.count }

    /// All values. The memory is valid until the next change.
    var encoded: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: self.base, count: self.size) }

    @inline(__always)
    func append(bits32 bits: UInt32) { self.extend(by: 4).storeBytes(of: bits.littleEndian, as: UInt32.self) }

    @inline(__always)
    func append(bits64 bits: UInt64) { self.extend(by: 8).storeBytes(of: bits.littleEndian, as: UInt64.self) }

    func append(boolean: Bool) { self.extend(by: 1)[0] = boolean ? 1 : 0 }

    @inline(__always)
    func append(bytes: UnsafeRawBufferPointer) {
        if self.width == 0 {
            self.starts.append(self.size)
            self.append(bits32: UInt32(bytes.count))
        }
        self.extend(by: bytes.count).copyMemory(from: bytes)
    }

    func append(decimal: Int128) {
        switch self.physical {
        case .int32: self.append(bits32: UInt32(truncatingIfNeeded: decimal))
        case .int64: self.append(bits64: UInt64(truncatingIfNeeded: decimal))
        default:
            withUnsafeBytes(of: decimal.bigEndian) {
                self.append(bytes: UnsafeRawBufferPointer(rebasing: $0.suffix(self.width)))
            }
        }
    }

    /// Copies values of the same type, or of one that widens to it.
    func append(from source: PlainValues, _ range: Range<Int>) {
        if source.width == self.width {
            let start = source.position(of: range.lowerBound)
            let end = source.position(of: range.upperBound)
            let shift = self.size - start
            if self.width == 0 { for index in range { self.starts.append(source.starts[index] + shift) } }
            self.extend(by: end - start).copyMemory(from: UnsafeRawBufferPointer(rebasing: source.encoded[start..<end]))
            return
        }
        for index in range {
            switch source.value(at: index) {
            case .int(let value): self.append(bits64: UInt64(truncatingIfNeeded: value))
            case .float(let value): self.append(bits64: Double(value).bitPattern)
            case .decimal(let value): self.append(decimal: value)
            default: preconditionFailure("the type does not widen")
            }
        }
    }

    func truncate(to count: Int) {
        let end = self.position(of: count)
        precondition(end <= self.size)
        self.peak = max(self.peak, self.size)
        self.size = end
        if self.width == 0 { self.starts.removeLast(self.starts.count - count) }
    }

    func removeAll() {
        if 2 * self.size >= self.peak {
            self.truncate(to: 0)
        } else {
            free(self.base.take())
            self.capacity = 0
            self.size = 0
            self.starts = []
            self.peak = 0
        }
    }

    /// A value without its length. The memory is valid until the next change.
    @inline(__always)
    func bytes(at index: Int) -> UnsafeRawBufferPointer {
        let start = self.position(of: index) + (self.width == 0 ? 4 : 0)
        let end = self.position(of: index + 1)
        precondition(index >= 0 && end <= self.size)
        return UnsafeRawBufferPointer(rebasing: self.encoded[start..<end])
    }

    func value(at index: Int) -> ColumnValue {
        if self.decimalMax != 0 { return .decimal(self.decimal(at: index)) }
        let bytes = self.bytes(at: index)
        switch self.physical {
        case .boolean: return .boolean(bytes[0] != 0)
        case .int32: return .int(bytes.loadUnaligned(as: Int32.self))
        case .int64: return .long(bytes.loadUnaligned(as: Int64.self))
        case .float: return .float(bytes.loadUnaligned(as: Float.self))
        case .double: return .double(bytes.loadUnaligned(as: Double.self))
        case .bytes, .fixed, .group: return .bytes(Array(bytes))
        }
    }

    func decimal(at index: Int) -> Int128 {
        let bytes = self.bytes(at: index)
        switch self.physical {
        case .int32: return Int128(bytes.loadUnaligned(as: Int32.self))
        case .int64: return Int128(bytes.loadUnaligned(as: Int64.self))
        default: return Self.integer(bigEndian: bytes)
        }
    }

    /// Reads two's complement of any length. What does not fit becomes `Int128.max`, which exceeds every precision.
    static func integer(bigEndian bytes: UnsafeRawBufferPointer) -> Int128 {
        guard let first = bytes.first else { return 0 }
        var value: Int128 = first < 0x80 ? 0 : -1
        for byte in bytes {
            let shifted: Int128 = value &<< 8
            guard shifted &>> 8 == value else { return Int128.max }
            value = shifted | Int128(byte)
        }
        return value
    }

    func position(of index: Int) -> Int {
        if self.width > 0 { return index * self.width }
        return index == self.starts.count ? self.size : self.starts[index]
    }

    /// Adds bytes, which the caller must fill.
    @inline(__always)
    private func extend(by count: Int) -> UnsafeMutableRawBufferPointer {
        if count > self.capacity - self.size { self.grow(by: count) }
        defer { self.size += count }
        return UnsafeMutableRawBufferPointer(start: self.base?.advanced(by: self.size), count: count)
    }

    @inline(never)
    private func grow(by count: Int) {
        self.capacity = max(2 * self.capacity, self.size + count)
        self.base = realloc(self.base, self.capacity)
        precondition(self.base != nil, "out of memory")
    }
}
