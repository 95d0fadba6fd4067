import Core
import Testing
import Wire

@testable import Tables

struct ParquetFileTests {
    private static let primitives: [ColumnType] = [
        .boolean, .int, .long, .float, .double, .date, .time, .timestamp, .timestamptz, .string, .binary, .fixed(3),
        .decimal(precision: 9, scale: 2), .decimal(precision: 18, scale: 0), .decimal(precision: 20, scale: 0),
    ]

    /// The wide form of a schema has the widest types, and one more field in each struct.
    private func randomField(id: Int32, isWide: Bool, _ random: inout SeededRandom) -> ColumnField {
        var field = ColumnField(id: id, name: "f\(id)", type: .int, isRequired: random.next() % 4 == 0)
        let kind: UInt64 = id > 1000 ? 3 : random.next() % 5
        guard kind < 3 else {
            field.type = Self.primitives[Int(random.next() % UInt64(Self.primitives.count))]
            let wide: [ColumnType] = [
                .long, .double, .decimal(precision: 38, scale: 2), .decimal(precision: 38, scale: 0),
            ]
            for wider in wide where isWide && field.type.widens(to: wider) { field.type = wider }
            return field
        }
        let child = self.randomField(id: 10 * id, isWide: isWide, &random)
        let key = ColumnField(id: 10 * id + 1, name: "key", type: .string, isRequired: true)
        let added = ColumnField(id: -id, name: "added", type: .long)
        let types: [ColumnType] = [
            .list(child), .map(key: key, value: child), .structure(isWide ? [added, child, key] : [child, key]),
        ]
        field.type = types[Int(kind)]
        return field
    }

    private func fill(_ column: Column, _ random: inout SeededRandom) throws {
        guard column.field.id > 0 else { return }
        if random.next() % 4 == 0, !column.field.isRequired { return }
        let number = Int32(random.next() % 2000) - 1000
        switch column.field.type {
        case .boolean: column.setBoolean(number > 0)
        case .int, .date, .long, .time, .timestamp, .timestamptz: column.setInt(number)
        case .float, .double: column.setFloat(Float(number))
        case .string, .binary: column.setString(number > 500 ? "" : "é\(number)")
        case .fixed: try self.store(.bytes([1, 2, UInt8(truncatingIfNeeded: number)]), in: column)
        case .decimal: try column.setDecimal(Int128(number))
        case .structure:
            column.open()
            for child in column.children.reversed() { try self.fill(child, &random) }
        case .list, .map:
            column.open()
            for _ in 0..<Int(number & 3) {
                column.addElement()
                for child in column.children { try self.fill(child, &random) }
            }
        }
    }

    /// A row depends only on the seed and its number.
    private func sample(seed: UInt64, rows: [Int], isWide: Bool = false, retries: Bool = false) throws -> RowBuffer {
        var random = SeededRandom(seed: seed)
        var fields: [ColumnField] = []
        for id in Int32(1)...4 { fields.append(self.randomField(id: id, isWide: isWide, &random)) }
        let buffer = try RowBuffer(fields: fields)
        for count in retries ? [9, 1] : [] {
            for _ in 0..<count {
                buffer.beginRow()
                for column in buffer.columns { try self.fill(column, &random) }
                try buffer.endRow()
            }
            buffer.removeAll()
        }
        for row in rows {
            buffer.beginRow()
            if retries {
                for column in buffer.columns { try self.fill(column, &random) }
                buffer.cancelRow()
                buffer.beginRow()
            }
            random = SeededRandom(seed: 1000 * seed + UInt64(row))
            for column in buffer.columns { try self.fill(column, &random) }
            try buffer.endRow()
        }
        return buffer
    }

    private func store(_ value: ColumnValue, in column: Column) throws {
        switch value {
        case .boolean(let value): column.setBoolean(value)
        case .int(let value): column.setInt(value)
        case .long(let value): column.setLong(value)
        case .float(let value): column.setFloat(value)
        case .double(let value): column.setDouble(value)
        case .decimal(let value): try column.setDecimal(value)
        case .bytes(let value): try value.withUnsafeBytes { try column.setBytes($0) }
        }
    }

    private func single(_ type: ColumnType, _ values: [ColumnValue?] = [], id: Int32 = 1) throws -> RowBuffer {
        let buffer = try RowBuffer(fields: [ColumnField(id: id, name: "c", type: type)])
        for value in values {
            buffer.beginRow()
            if let value { try self.store(value, in: buffer.columns[0]) }
            try buffer.endRow()
        }
        return buffer
    }

    private func file(_ buffer: RowBuffer, groups: [[Int]]? = nil) throws -> ParquetFile {
        let writer = ParquetWriter(fields: buffer.fields)
        for rows in groups ?? [Array(0..<buffer.rowCount)] { try writer.write(buffer, rows: rows) }
        let file = writer.finish()
        let estimate = writer.byteCount
        #expect(file.bytes.count <= estimate)
        return file
    }

    private func text(_ text: String) -> ColumnValue { .bytes(Array(text.utf8)) }

    /// Checks the bounds with one row group, and with a group for each value.
    private func expectBounds(
        _ type: ColumnType, _ values: [ColumnValue?], _ lower: ColumnValue?, _ upper: ColumnValue?, id: Int32 = 1
    ) throws {
        let buffer = try self.single(type, values, id: id)
        let layouts: [[[Int]]] = [[Array(values.indices)], values.indices.map { [$0] }]
        let nullCount = Int64(values.filter { $0 == nil }.count)
        for groups in layouts {
            let statistics = try self.file(buffer, groups: groups).statistics[0]
            #expect(statistics.lowerBound == lower?.serialized, "\(values)")
            #expect(statistics.upperBound == upper?.serialized, "\(values)")
            #expect(statistics.nullCount == nullCount)
        }
    }

    private func failure(_ body: () throws -> Void) -> ParquetError.Code? {
        do {
            try body()
            return nil
        } catch {
            return (error as? ParquetError)?.code
        }
    }

    @Test("a merge into a wider schema equals a file of the remaining rows") func merge() throws {
        for seed in UInt64(1)...15 {
            let groups: [[Int]] = [[9, 3, 4, 5, 0], [], Array(10..<20)]
            let original = try self.file(self.sample(seed: seed, rows: Array(0..<20)), groups: groups)
            let reader = try ParquetReader(original.bytes)
            let merged = try self.sample(seed: seed, rows: [], isWide: true)
            for group in 0..<reader.groupCount {
                try reader.read(group: group, into: merged, without: [2, 2, 5, 14, 99])
            }
            let remaining: [Int] = [9, 3, 5, 0] + Array(11..<19)
            let expected = try self.file(self.sample(seed: seed, rows: remaining, isWide: true)).bytes
            let actual = try self.file(merged).bytes
            #expect(actual == expected, "seed \(seed)")
        }
    }

    @Test("cancelled and removed rows leave nothing") func cancellation() throws {
        for seed in UInt64(1)...10 {
            let expected = try self.file(self.sample(seed: seed, rows: Array(0..<9))).bytes
            let actual = try self.file(self.sample(seed: seed, rows: Array(0..<9), retries: true)).bytes
            #expect(actual == expected, "seed \(seed)")
        }
    }

    @Test("owners equal an array while they become sparse and dense again") func owners() {
        var random = SeededRandom(seed: 1)
        var owners = Owners()
        var expected: [Int32] = []
        for _ in 0..<2000 {
            switch random.next() % 16 {
            case 0:
                owners.removeAll()
                expected = []
            case 1...6 where !expected.isEmpty:
                owners.removeLast()
                expected.removeLast()
            case let choice:
                // An owner repeats in a list, and is skipped for a null.
                let step: Int32 = choice == 14 ? 0 : choice == 15 ? 2 : 1
                expected.append(max(0, (expected.last ?? -1) + step))
                owners.append(expected[expected.count - 1])
            }
            #expect(Array(owners) == expected)
            #expect((owners == Owners(count: expected.count)) == (expected == expected.indices.map { Int32($0) }))
        }
    }

    @Test("values outlast growth, and a column is filled again after it has freed its memory") func growth() throws {
        let buffer = try self.single(.binary)
        let column = buffer.columns[0]
        for sizes in [[0, 1, 300_000, 3, 2_000_000, 0], [1], [], [5, 0, 70]] {
            let values = sizes.enumerated().map { ColumnValue.bytes([UInt8](repeating: UInt8($0 + 1), count: $1)) }
            for value in values {
                buffer.beginRow()
                try self.store(self.text("replaced"), in: column)
                try self.store(value, in: column)
                try buffer.endRow()
            }
            let isEqual = (0..<buffer.rowCount).map { column.value(row: $0) } == values
            #expect(isEqual, "\(sizes)")
            buffer.removeAll()
        }
    }

    @Test("a list has the levels that Parquet defines") func listLevels() throws {
        let buffer = try self.single(.list(ColumnField(id: 2, name: "element", type: .int)), [nil])
        let list = buffer.columns[0]
        buffer.beginRow()
        list.open()
        try buffer.endRow()
        buffer.beginRow()
        list.addElement()
        list.addElement()
        list.children[0].setInt(6)
        list.children[0].setInt(7)
        try buffer.endRow()
        // The rows are null, [] and [null, 7]. zstd stores so short a page as it is.
        let page: [UInt8] = [2, 0, 0, 0, 3, 0b1000, 3, 0, 0, 0, 3, 0b1110_0100, 0, 7, 0, 0, 0]
        let bytes = try self.file(buffer).bytes.array
        let hasPage = bytes.indices.contains { bytes[$0...].starts(with: page) }
        #expect(hasPage)
    }

    @Test("decimals of any length keep their sign") func decimals() throws {
        let buffer = try self.single(.decimal(precision: 20, scale: 0))
        let inputs: [[UInt8]] = [[0xFE], [0, 0x80], [UInt8](repeating: 0xFF, count: 20)]
        for input in inputs {
            buffer.beginRow()
            try input.withUnsafeBytes { try buffer.columns[0].setDecimal(bigEndian: $0) }
            try buffer.endRow()
        }
        let actual: [[UInt8]?] = inputs.indices.map { buffer.columns[0].value(row: $0)?.serialized }
        let expected: [[UInt8]?] = [[0xFE], [0, 0x80], [0xFF]]
        #expect(actual == expected)
        buffer.beginRow()
        let huge: [UInt8] = [1] + [UInt8](repeating: 0, count: 16)
        let code = self.failure { try huge.withUnsafeBytes { try buffer.columns[0].setDecimal(bigEndian: $0) } }
        #expect(code == .invalidValue)
    }

    @Test("what would make a file unreadable is refused") func refusals() throws {
        let cases: [(ColumnType, ColumnValue, ParquetError.Code)] = [
            (.string, .bytes([0xED, 0xA0, 0x80]), .invalidValue),
            (.string, .bytes([0xFF, 1, 1, 1, 1, 1, 1, 1, 1]), .invalidValue),
            (.string, .bytes([1, 1, 1, 1, 1, 1, 1, 1, 0xFF]), .invalidValue),
            (.fixed(2), .bytes([1]), .invalidValue),
            (.decimal(precision: 2, scale: 0), .decimal(-100), .invalidValue),
            (.decimal(precision: 39, scale: 0), .decimal(1), .invalidSchema),
            (.structure([]), .int(1), .invalidSchema),
            (.list(ColumnField(id: 1, name: "element", type: .int)), .int(1), .invalidSchema),
        ]
        for (columnType, value, expected) in cases {
            let code = self.failure { _ = try self.single(columnType, [value]) }
            #expect(code == expected, "\(columnType)")
        }
        let buffer = try RowBuffer(fields: ColumnField.positionDeletes)
        buffer.beginRow()
        buffer.columns[1].setLong(1)
        let code = self.failure { try buffer.endRow() }
        #expect(code == .invalidValue)
        #expect(buffer.byteCount == 0)
    }

    @Test("bounds of numbers follow their sign, include both zeros, and are omitted with NaN") func numberBounds()
        throws
    {
        try self.expectBounds(.long, [nil, .long(3), .long(-1), .long(256), nil], .long(-1), .long(256))
        try self.expectBounds(
            .decimal(precision: 30, scale: 0), [.decimal(1), .decimal(-1)], .decimal(-1), .decimal(1))
        try self.expectBounds(.double, [.double(0)], .double(-0.0), .double(0))
        try self.expectBounds(.float, [.float(1), .float(.nan)], nil, nil)
        try self.expectBounds(.int, [nil], nil, nil)
    }

    @Test("a shortened upper bound is rounded up, or omitted") func shortenedBounds() throws {
        let start = String(repeating: "a", count: 28)
        let cases: [(value: String, lower: String, upper: String)] = [
            ("bcde", "bcde", "bcde"), ("bcdef", "bcde", "bcdf"), ("bcd\u{E9}", "bcd", "bce"),
            ("b\u{D7FF}x", "b\u{D7FF}", "b\u{E000}"),
        ]
        for item in cases {
            let value = self.text(start + item.value)
            try self.expectBounds(.string, [value], self.text(start + item.lower), self.text(start + item.upper))
        }
        let highest = String(repeating: "\u{10FFFF}", count: 9)
        try self.expectBounds(.string, [self.text(highest), self.text("")], self.text(""), nil)
        let ones = [UInt8](repeating: 0xFF, count: 40)
        try self.expectBounds(.binary, [.bytes([1]), .bytes([7] + ones)], .bytes([1]), .bytes([8]))
        try self.expectBounds(.binary, [.bytes(ones), .bytes([1])], .bytes([1]), nil)
        try self.expectBounds(.fixed(40), [.bytes(ones)], nil, nil)
        let path = self.text(start + start)
        try self.expectBounds(.string, [path], path, path, id: ColumnField.positionDeletes[0].id)
    }

    @Test("only a projection may omit a column, and no column narrows") func projection() throws {
        let buffer = try RowBuffer(fields: ColumnField.positionDeletes)
        buffer.beginRow()
        buffer.columns[0].setString("file")
        buffer.columns[1].setLong(5)
        try buffer.endRow()
        let reader = try ParquetReader(self.file(buffer).bytes)
        let positions = try self.single(.long, id: buffer.fields[1].id)
        let narrow = try self.single(.int, id: buffer.fields[1].id)
        let omitted = self.failure { try reader.read(group: 0, into: positions) }
        let narrowed = self.failure { try reader.read(group: 0, into: narrow, isProjection: true) }
        #expect(omitted == .invalidSchema)
        #expect(narrowed == .invalidSchema)
        try reader.read(group: 0, into: positions, isProjection: true)
        #expect(positions.rowCount == 1)
        #expect(positions.columns[0].value(row: 0) == ColumnValue.long(5))
    }

    @Test("a file with a changed bit gives an error or the same rows") func damage() throws {
        let values: [ColumnValue?] = [self.text("one"), nil, self.text("three")]
        let original = try self.file(self.single(.string, values)).bytes.array
        for bit in 0..<8 * original.count {
            var bytes = original
            bytes[bit / 8] ^= UInt8(1) << (bit % 8)
            let buffer = try self.single(.string)
            let code = self.failure { try ParquetReader(ByteSlice(bytes)).read(group: 0, into: buffer) }
            let actual: [ColumnValue?] = (0..<buffer.rowCount).map { buffer.columns[0].value(row: $0) }
            let expected: [ColumnValue?] = code == nil ? values : []
            #expect(actual == expected, "bit \(bit)")
        }
    }
}
