import Glibc

/// What a manifest says about one primitive column of a file.
package struct ColumnStatistics: Hashable, Sendable {
    package var fieldID: Int32
    /// The compressed size.
    package var byteCount: Int64
    /// Includes nulls and NaNs.
    package var valueCount: Int64
    package var nullCount: Int64
    /// Nil unless the column is a float or a double.
    package var nanCount: Int64?
    /// Inclusive, in the form of `ColumnValue.serialized`. Nil if no bound is known.
    package var lowerBound: [UInt8]?
    package var upperBound: [UInt8]?
}

/// The counts and extremes of a column outside of lists and maps, in one or more row groups.
struct ColumnSummary {
    private let field: ColumnField
    /// Longer bounds are shortened, because every query reads them.
    private let boundBytesMax: Int
    private var byteCount: Int
    private var nullCount: Int
    private var nanCount = 0
    /// Bytes are cut one byte after the limit of a bound, which keeps their order and shows that they exceed it.
    private var least: ColumnValue?
    private var greatest: ColumnValue?

    init(_ column: Column, rowCount: Int, byteCount: Int) {
        self.field = column.field
        // Readers match position deletes to data files by the bounds of the path.
        self.boundBytesMax = column.field.id == ColumnField.positionDeletes[0].id ? 4096 : 32
        self.byteCount = byteCount
        self.nullCount = rowCount - column.own.count
        if column.own.count > 0 { self.findExtremes(of: column.values) }
    }

    mutating func add(_ other: ColumnSummary) {
        precondition(other.field.id == self.field.id)
        self.byteCount += other.byteCount
        self.nullCount += other.nullCount
        self.nanCount += other.nanCount
        if let least = other.least, self.least?.precedes(least) != true { self.least = least }
        if let greatest = other.greatest, self.greatest?.precedes(greatest) != false { self.greatest = greatest }
    }

    func statistics(rowCount: Int) -> ColumnStatistics {
        let isFloating = self.field.type == .float || self.field.type == .double
        return ColumnStatistics(
            fieldID: self.field.id, byteCount: Int64(self.byteCount), valueCount: Int64(rowCount),
            nullCount: Int64(self.nullCount), nanCount: isFloating ? Int64(self.nanCount) : nil,
            lowerBound: self.bound(isUpper: false)?.serialized, upperBound: self.bound(isUpper: true)?.serialized)
    }

    /// Source: `Statistics` in parquet.thrift: 3 null_count, 5 max_value, 6 min_value, 7 and 8 whether they are exact.
    var footerEntry: Thrift {
        var fields: [Int: Thrift] = [3: .i64(self.nullCount)]
        if let lower = self.bound(isUpper: false), let upper = self.bound(isUpper: true) {
            fields[5] = Thrift.binary(self.plain(upper))
            fields[6] = Thrift.binary(self.plain(lower))
            fields[7] = Thrift.bool(upper == self.greatest)
            fields[8] = Thrift.bool(lower == self.least)
        }
        return .fields(fields)
    }

    private func plain(_ value: ColumnValue) -> [UInt8] {
        guard case .decimal(let decimal) = value else { return value.serialized }
        let values = PlainValues(type: self.field.type)
        values.append(decimal: decimal)
        return withExtendedLifetime(values) { Array(values.encoded) }
    }

    private func bound(isUpper: Bool) -> ColumnValue? {
        // Readers disagree on the order of NaN, and on whether the two zeros are equal.
        guard self.nanCount == 0, let extreme = isUpper ? self.greatest : self.least else { return nil }
        switch extreme {
        case .float(let value) where value == 0: return ColumnValue.float(isUpper ? 0.0 : -0.0)
        case .double(let value) where value == 0: return ColumnValue.double(isUpper ? 0.0 : -0.0)
        case .bytes(let bytes) where bytes.count > self.boundBytesMax:
            if case .fixed = self.field.type { return nil }
            let isText = self.field.type == .string
            var end = self.boundBytesMax
            while isText, end > 0, bytes[end] & 0xC0 == 0x80 { end -= 1 }
            let start = Array(bytes[..<end])
            guard isUpper else { return ColumnValue.bytes(start) }
            let rounded = isText ? Self.text(above: start) : Self.bytes(above: start)
            return rounded.map { ColumnValue.bytes($0) }
        default: return extreme
        }
    }

    /// Bytes above all that begin with `start`, if there are any.
    private static func bytes(above start: [UInt8]) -> [UInt8]? {
        guard let last = start.lastIndex(where: { $0 < 0xFF }) else { return nil }
        var bytes = Array(start[...last])
        bytes[last] += 1
        return bytes
    }

    /// A string above all that begin with `start`, if there is one.
    private static func text(above start: [UInt8]) -> [UInt8]? {
        var scalars = String(decoding: start, as: UTF8.self).unicodeScalars
        while let last = scalars.popLast() {
            let successor: UInt32 = last.value == 0xD7FF ? 0xE000 : last.value + 1
            guard let next = Unicode.Scalar(successor) else { continue }
            scalars.append(next)
            return Array(String(scalars).utf8)
        }
        return nil
    }

    private mutating func findExtremes(of values: PlainValues) {
        let bytes = values.encoded
        let count = values.count
        let found: Extremes
        switch values.physical {
        case .boolean: found = Extremes(count: count) { bytes[$0] }
        case .int32: found = Extremes(count: count) { bytes.loadUnaligned(fromByteOffset: 4 * $0, as: Int32.self) }
        case .int64: found = Extremes(count: count) { bytes.loadUnaligned(fromByteOffset: 8 * $0, as: Int64.self) }
        case .float: found = Extremes(count: count) { bytes.loadUnaligned(fromByteOffset: 4 * $0, as: Float.self) }
        case .double: found = Extremes(count: count) { bytes.loadUnaligned(fromByteOffset: 8 * $0, as: Double.self) }
        case .fixed where values.decimalMax != 0: found = Extremes(count: count) { values.decimal(at: $0) }
        case .fixed, .bytes, .group:
            var least = values.bytes(at: 0)
            var greatest = least
            for index in 1..<count {
                let value = values.bytes(at: index)
                if Self.isOrdered(value, least) { least = value }
                if Self.isOrdered(greatest, value) { greatest = value }
            }
            self.least = ColumnValue.bytes(Array(least.prefix(self.boundBytesMax + 1)))
            self.greatest = ColumnValue.bytes(Array(greatest.prefix(self.boundBytesMax + 1)))
            return
        }
        self.least = values.value(at: found.leastIndex)
        self.greatest = values.value(at: found.greatestIndex)
        self.nanCount = found.nanCount
    }

    @inline(__always)
    private static func isOrdered(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
        if left.count > 0, right.count > 0, left[0] != right[0] { return left[0] < right[0] }
        guard let first = left.baseAddress, let second = right.baseAddress else { return left.count < right.count }
        let order = memcmp(first, second, min(left.count, right.count))
        return order == 0 ? left.count < right.count : order < 0
    }
}

extension Column {
    /// The rows with the least and the greatest value. Nil unless each of `rowCount` rows has one integer of 64 bits.
    package func extremeRows(rowCount: Int) -> (least: Int, greatest: Int)? {
        guard self.values.physical == .int64, self.own.repetition == 0, self.own.count == rowCount, rowCount > 0
        else { return nil }
        let bytes = self.values.encoded
        let found = Extremes(count: rowCount) { bytes.loadUnaligned(fromByteOffset: 8 * $0, as: Int64.self) }
        return (found.leastIndex, found.greatestIndex)
    }
}

/// Where the least and the greatest of some numbers are. The indexes are valid only without NaNs.
private struct Extremes {
    var leastIndex = 0
    var greatestIndex = 0
    var nanCount = 0

    @inline(__always)
    init<Number: Comparable>(count: Int, number: (Int) -> Number) {
        var least = number(0)
        var greatest = least
        for index in 0..<count {
            let value = number(index)
            if value < least {
                least = value
                self.leastIndex = index
            } else if greatest < value {
                greatest = value
                self.greatestIndex = index
            } else if value != value {
                self.nanCount += 1
            }
        }
    }
}
