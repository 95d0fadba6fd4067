import Testing

@testable import Tables

struct PartitionSpecTests {
    private let money = ColumnType.decimal(precision: 4, scale: 2)

    private func text(_ text: String) -> ColumnValue { .bytes(Array(text.utf8)) }

    private func split(
        _ transform: PartitionTransform, _ type: ColumnType, _ values: [ColumnValue?]
    ) throws -> [(partition: TablePartition, rows: [Int])] {
        let buffer = try RowBuffer(fields: [ColumnField(id: 1, name: "a", type: type)])
        let column = buffer.columns[0]
        for value in values {
            buffer.beginRow()
            switch value {
            case .int(let number)?: column.setInt(number)
            case .long(let number)?: column.setLong(number)
            case .decimal(let number)?: try column.setDecimal(number)
            case .bytes(let bytes)?: try bytes.withUnsafeBytes { try column.setBytes($0) }
            default: break
            }
            try buffer.endRow()
        }
        let field = PartitionSpec.Field(sourceID: 1, id: 1000, name: "p", transform: transform)
        return PartitionSpec(id: 1, fields: [field]).split(buffer)
    }

    /// - Parameter result: nil if the row fits no partition.
    private func check(
        _ transform: PartitionTransform, _ type: ColumnType, _ value: ColumnValue, _ result: ColumnValue?
    ) throws {
        let partitions = try self.split(transform, type, [value]).map { $0.partition }
        let expected = result == nil ? TablePartition.unpartitioned : TablePartition(specID: 1, values: [result])
        #expect(partitions == [expected], "\(transform) of \(value)")
    }

    @Test("buckets have the hashes of Python's mmh3") func buckets() throws {
        try self.check(.bucket(.max), .int, .int(34), .int(2_017_239_379))
        try self.check(.bucket(16), .long, .long(34), .int(3))
        try self.check(.bucket(.max), .date, .int(-1), .int(1_651_860_712))
        try self.check(.bucket(.max), .string, self.text("iceberg"), .int(1_210_000_089))
        try self.check(.bucket(.max), .binary, .bytes([0, 1, 2, 3]), .int(1_958_800_441))
        try self.check(.bucket(.max), self.money, .decimal(1420), .int(1_646_729_059))
        try self.check(.bucket(.max), self.money, .decimal(-128), .int(267_099_677))
        try self.check(.bucket(.max), self.money, .decimal(128), .int(1_544_076_949))
    }

    @Test("times and numbers round down, and text keeps whole code points") func rounding() throws {
        for transform in [PartitionTransform.year, .month, .day, .hour] {
            try self.check(transform, .timestamptz, .long(-1), .int(-1))
        }
        try self.check(.hour, .timestamp, .long(1_700_000_000_000_000), .int(472_222))
        try self.check(.day, .timestamp, .long(1_700_000_000_000_000), .int(19_675))
        try self.check(.month, .date, .int(19_675), .int(646))
        try self.check(.year, .date, .int(19_675), .int(53))
        try self.check(.truncate(10), .int, .int(-1), .int(-10))
        try self.check(.truncate(50), self.money, .decimal(-1065), .decimal(-1100))
        try self.check(.truncate(2), .string, self.text("äöü"), self.text("äö"))
    }

    @Test("a value that is too long or overflows has no partition") func unfit() throws {
        try self.check(.truncate(10), .int, .int(.min), nil)
        try self.check(.truncate(10), .long, .long(.min), nil)
        try self.check(.truncate(10), self.money, .decimal(-9999), nil)
        try self.check(.hour, .timestamp, .long(.max), nil)
        try self.check(.identity, .binary, .bytes([UInt8](repeating: 0, count: 257)), nil)
    }

    @Test("a date or timestamp outside of the years 0 to 9999 has no partition") func farTimes() throws {
        let end: Int64 = 253_402_300_800_000_000
        try self.check(.day, .timestamptz, .long(end - 1), .int(2_932_896))
        try self.check(.day, .timestamptz, .long(end), nil)
        try self.check(.identity, .timestamp, .long(end - 1), .long(end - 1))
        try self.check(.identity, .timestamp, .long(end), nil)
        try self.check(.identity, .date, .int(-719_528), .int(-719_528))
        try self.check(.identity, .date, .int(-719_529), nil)
    }

    @Test("rows are grouped in their order, and null differs from empty") func groups() throws {
        let (a, empty) = (self.text("a"), self.text(""))
        let groups = try self.split(.identity, .string, [a, nil, a, a, empty, nil])
        let values: [[ColumnValue?]] = [[a], [nil], [empty]]
        let rows: [[Int]] = [[0, 2, 3], [1, 5], [4]]
        #expect(groups.map { $0.partition.values } == values)
        #expect(groups.map { $0.rows } == rows)
    }

    @Test("a row between others of one partition keeps its own") func outlier() throws {
        let apart: [[Int]] = [[0, 2], [1]]
        for middle: ColumnValue? in [nil, .long(-1), .long(86_400_000_000), .long(.max)] {
            #expect(try self.split(.day, .timestamptz, [.long(0), middle, .long(9)]).map { $0.rows } == apart)
        }
        // The least and the greatest number share a bucket in some of these.
        for last in Int64(40)..<50 {
            #expect(try self.split(.bucket(2), .long, (0...last).map { ColumnValue.long($0) }).count == 2)
        }
    }

    @Test("the config is parsed, and mistakes are refused") func config() throws {
        let terms = try PartitionTerm.parse(" DAY( t ),bucket(16 ,id), a.b").map { $0.description }
        #expect(terms == ["day(t)", "bucket(16, id)", "a.b"])
        #expect(try PartitionTerm.parse("hour(_kafka_timestamp), truncate(100000, _kafka_offset)").count == 2)
        #expect(try PartitionTerm.parse("bucket(10, a), bucket(100, _kafka_key), _kafka_partition").count == 3)
        #expect(throws: IcebergError.self) { try PartitionTerm.parse("_kafka_offset") }
        #expect(throws: IcebergError.self) { try PartitionTerm.parse("a, _kafka_timestamp") }
        #expect(try PartitionTerm.parse("none").isEmpty)
        let mistakes = [
            "a,", "day(", "day()", "day(a)b", "week(a)", "bucket(a)", "bucket(0, a)", "bucket(2147483648, a)",
            "day(1, a)", "day(a), hour(a)", "day(day(a))", "a,b,c,d,e,f,g,h,i", "bucket(2147483647,_kafka_offset)",
            "bucket(11, a), bucket(91, b)", "truncate(99999, _kafka_offset)", "_kafka_key", "truncate(99, _kafka_raw)",
        ]
        for config in mistakes {
            #expect(throws: IcebergError.self, "\(config)") { try PartitionTerm.parse(config) }
        }
    }
}
