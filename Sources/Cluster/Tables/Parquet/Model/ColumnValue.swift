/// One primitive value. The type of its column gives its meaning.
package enum ColumnValue: Hashable, Sendable {
    case boolean(Bool)
    /// An int or a date.
    case int(Int32)
    /// A long, a time or a timestamp.
    case long(Int64)
    case float(Float)
    case double(Double)
    /// The unscaled value.
    case decimal(Int128)
    /// A string, a binary or a fixed.
    case bytes([UInt8])

    /// Iceberg's binary form of a single value: little-endian, but the shortest big-endian form for a decimal.
    package var serialized: [UInt8] {
        switch self {
        case .boolean(let value): return [value ? 1 : 0]
        case .int(let value): return withUnsafeBytes(of: value.littleEndian) { Array($0) }
        case .long(let value): return withUnsafeBytes(of: value.littleEndian) { Array($0) }
        case .float(let value): return withUnsafeBytes(of: value.bitPattern.littleEndian) { Array($0) }
        case .double(let value): return withUnsafeBytes(of: value.bitPattern.littleEndian) { Array($0) }
        case .decimal(let value):
            return withUnsafeBytes(of: value.bigEndian) { Array($0.suffix(Self.size(ofDecimal: value))) }
        case .bytes(let value): return value
        }
    }

    /// The fewest bytes that hold `value` in two's complement.
    static func size(ofDecimal value: Int128) -> Int {
        let bits: Int128 = value < 0 ? ~value : value
        return (128 - bits.leadingZeroBitCount) / 8 + 1
    }

    /// Compares two values of one column.
    func precedes(_ other: ColumnValue) -> Bool {
        switch (self, other) {
        case (.boolean(let left), .boolean(let right)): return !left && right
        case (.int(let left), .int(let right)): return left < right
        case (.long(let left), .long(let right)): return left < right
        case (.float(let left), .float(let right)): return left < right
        case (.double(let left), .double(let right)): return left < right
        case (.decimal(let left), .decimal(let right)): return left < right
        case (.bytes(let left), .bytes(let right)): return left.lexicographicallyPrecedes(right)
        default: preconditionFailure("the values have different types")
        }
    }
}
