import Core

/// How a partition value follows from the value of a column.
///
/// Readers apply the same function to their filters, so a wrong result hides rows.
///
/// Source: Iceberg table spec, "Partition Transforms" and appendix B.
package enum PartitionTransform: Hashable, Sendable, LosslessStringConvertible {
    case identity
    /// The number of buckets is positive.
    case bucket(Int32)
    /// The width is positive.
    case truncate(Int32)
    case year
    case month
    case day
    case hour

    /// A value that needs no allocation.
    enum Value {
        case null
        case boolean(Bool)
        case long(Int64)
        case decimal(Int128)
        case bytes(UnsafeRawBufferPointer)
    }

    private static let microsecondsPerHour: Int64 = 3_600_000_000

    /// Parses the form in metadata files, such as `bucket[16]`.
    package init?(_ text: String) {
        let number = max(1, Int32(text.drop { $0 != "[" }.dropFirst().dropLast()) ?? 1)
        let all: [PartitionTransform] = [.identity, .bucket(number), .truncate(number), .year, .month, .day, .hour]
        guard let transform = all.first(where: { $0.description == text }) else { return nil }
        self = transform
    }

    package var description: String {
        switch self {
        case .bucket(let number), .truncate(let number): "\(self.name)[\(number)]"
        case .identity, .year, .month, .day, .hour: self.name
        }
    }

    var name: String {
        switch self {
        case .identity: "identity"
        case .bucket: "bucket"
        case .truncate: "truncate"
        case .year: "year"
        case .month: "month"
        case .day: "day"
        case .hour: "hour"
        }
    }

    /// Nil if the transform does not apply. Floating-point columns are left out, because NaN does not equal itself.
    func resultType(of source: ColumnType) -> ColumnType? {
        guard source.children.isEmpty, source != .float, source != .double else { return nil }
        let isTimestamp = source == .timestamp || source == .timestamptz
        switch self {
        case .identity: return source
        case .bucket: return source == .boolean ? nil : .int
        case .truncate:
            // Iceberg also allows binary columns, but ClickHouse truncates those as text and then misses rows.
            switch source {
            case .int, .long, .decimal, .string: return source
            default: return nil
            }
        case .year, .month: return isTimestamp || source == .date ? .int : nil
        case .day: return isTimestamp || source == .date ? .date : nil
        case .hour: return isTimestamp ? .int : nil
        }
    }

    /// Nil if the result overflows.
    func apply(to value: Value, of source: ColumnType) -> Value? {
        switch (self, value) {
        case (.identity, _), (_, .null): return value
        case (.bucket(let count), .long(let number)):
            return withUnsafeBytes(of: number.littleEndian) { Self.bucket(of: $0, count: count) }
        case (.bucket(let count), .decimal(let number)):
            // The hash is that of the shortest form that keeps the sign.
            let start = ((number < 0 ? ~number : number).leadingZeroBitCount - 1) / 8
            return withUnsafeBytes(of: number.bigEndian) {
                Self.bucket(of: UnsafeRawBufferPointer(rebasing: $0[start...]), count: count)
            }
        case (.bucket(let count), .bytes(let bytes)): return Self.bucket(of: bytes, count: count)
        case (.truncate(let width), .long(let number)):
            let result = Self.floor(number, by: Int64(width)).multipliedReportingOverflow(by: Int64(width))
            return result.overflow ? nil : .long(result.partialValue)
        case (.truncate(let width), .decimal(let number)):
            let rest = number % Int128(width)
            let result = number.subtractingReportingOverflow(rest < 0 ? rest + Int128(width) : rest)
            return result.overflow ? nil : .decimal(result.partialValue)
        case (.truncate(let width), .bytes(let bytes)):
            return .bytes(Self.start(of: bytes, count: Int(width)))
        case (.hour, .long(let time)): return .long(Self.floor(time, by: Self.microsecondsPerHour))
        case (_, .long(let time)):
            let days = source == .date ? time : Self.floor(time, by: 24 * Self.microsecondsPerHour)
            if self == .day { return .long(days) }
            let date = CivilDate(days: days).parts
            let years = Int64(date.year - 1970)
            return .long(self == .year ? years : years * 12 + Int64(date.month - 1))
        default: return nil
        }
    }

    private static func floor(_ number: Int64, by divisor: Int64) -> Int64 {
        let result = number.quotientAndRemainder(dividingBy: divisor)
        return result.remainder < 0 ? result.quotient - 1 : result.quotient
    }

    /// The first code points of a text.
    private static func start(of bytes: UnsafeRawBufferPointer, count: Int) -> UnsafeRawBufferPointer {
        var left = count
        for index in bytes.indices where bytes[index] & 0xC0 != 0x80 {
            if left == 0 { return UnsafeRawBufferPointer(rebasing: bytes[..<index]) }
            left -= 1
        }
        return bytes
    }

    /// The hash is MurmurHash3 for x86, with 32 bits and the seed 0.
    private static func bucket(of bytes: UnsafeRawBufferPointer, count: Int32) -> Value {
        func rotated(_ word: UInt32, by bits: UInt32) -> UInt32 { (word << bits) | (word >> (32 - bits)) }
        func mixed(_ word: UInt32) -> UInt32 { rotated(word &* 0xCC9E_2D51, by: 15) &* 0x1B87_3593 }
        var hash: UInt32 = 0
        var word: UInt32 = 0
        for index in bytes.indices {
            word |= UInt32(bytes[index]) << UInt32(index % 4 * 8)
            guard index % 4 == 3 else { continue }
            hash = rotated(hash ^ mixed(word), by: 13) &* 5 &+ 0xE654_6B64
            word = 0
        }
        hash ^= mixed(word) ^ UInt32(truncatingIfNeeded: bytes.count)
        hash = (hash ^ (hash >> 16)) &* 0x85EB_CA6B
        hash = (hash ^ (hash >> 13)) &* 0xC2B2_AE35
        hash ^= hash >> 16
        return .long(Int64(hash & 0x7FFF_FFFF) % Int64(count))
    }
}
