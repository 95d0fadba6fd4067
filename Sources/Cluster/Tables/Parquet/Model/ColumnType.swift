/// A type of Iceberg's format version 2. Dates count days; times and timestamps count microseconds.
package enum ColumnType: Hashable, Sendable {
    case boolean, int, long, float, double, date, time, timestamp, timestamptz, string, binary
    /// The precision is 1 to 38, and the scale 0 to the precision.
    case decimal(precision: Int, scale: Int)
    /// 1 to 65,536 bytes.
    case fixed(Int)
    /// At least one field.
    case structure([ColumnField])
    /// The field is named `element`.
    indirect case list(ColumnField)
    /// The fields are named `key` and `value`. The key is required.
    indirect case map(key: ColumnField, value: ColumnField)

    /// The nested fields; none for a primitive type.
    package var children: [ColumnField] {
        switch self {
        case .structure(let fields): return fields
        case .list(let element): return [element]
        case .map(let key, let value): return [key, value]
        default: return []
        }
    }

    /// Whether `other` is this type, or a primitive type to which Iceberg promotes it.
    package func widens(to other: ColumnType) -> Bool {
        switch (self, other) {
        case (.int, .long), (.float, .double): return true
        case (.decimal(let precision, let scale), .decimal(let otherPrecision, let otherScale)):
            return precision <= otherPrecision && scale == otherScale
        default: return self == other
        }
    }

    /// Whether the parameters are in their ranges. It does not check the types of nested fields.
    var isValid: Bool {
        switch self {
        case .decimal(let precision, let scale): return (1...38).contains(precision) && scale >= 0 && scale <= precision
        case .fixed(let size): return (1...65_536).contains(size)
        case .structure(let fields): return !fields.isEmpty
        case .map(let key, _): return key.isRequired
        default: return true
        }
    }

    /// How a valid type is stored, and the bytes of a value in memory. The width is 0 if it varies.
    var layout: (physical: PhysicalType, width: Int) {
        switch self {
        case .boolean: return (.boolean, 1)
        case .int, .date: return (.int32, 4)
        case .long, .time, .timestamp, .timestamptz: return (.int64, 8)
        case .float: return (.float, 4)
        case .double: return (.double, 8)
        case .string, .binary: return (.bytes, 0)
        case .fixed(let size): return (.fixed, size)
        case .decimal(let precision, _):
            if precision <= 9 { return (.int32, 4) }
            if precision <= 18 { return (.int64, 8) }
            return (.fixed, ColumnValue.size(ofDecimal: self.decimalMax))
        case .structure, .list, .map: return (.group, 0)
        }
    }

    /// The largest unscaled value of a decimal; 0 for other types.
    var decimalMax: Int128 {
        guard case .decimal(let precision, _) = self else { return 0 }
        var limit: Int128 = 1
        for _ in 0..<precision { limit *= 10 }
        return limit - 1
    }
}

/// Source: `Type` in parquet.thrift, which has no number for groups.
enum PhysicalType: Int {
    case group = -1
    case boolean = 0
    case int32 = 1
    case int64 = 2
    case float = 4
    case double = 5
    case bytes = 6
    case fixed = 7
}
