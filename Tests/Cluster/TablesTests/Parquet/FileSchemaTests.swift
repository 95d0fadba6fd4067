import Testing

@testable import Tables

/// Source: LogicalTypes.md of Parquet, and the numbers in parquet.thrift.
struct FileSchemaTests {
    private func elements(of type: ColumnType) -> [Thrift] {
        Array(FileSchema.elements(of: [ColumnField(id: 1, name: "a", type: type)], isUpgraded: true).dropFirst())
    }

    @Test("a logical type annotates its physical type, and has its converted type too") func annotations() {
        let local: [Int: Thrift] = [1: .bool(false), 2: .choice(2)]
        let utc: [Int: Thrift] = [1: .bool(true), 2: .choice(2)]
        let cases: [(type: ColumnType, physical: Int, converted: Int, logical: Thrift)] = [
            (.string, 6, 0, .choice(1)), (.date, 1, 6, .choice(6)), (.time, 2, 8, .choice(7, local)),
            (.timestamp, 2, 10, .choice(8, local)), (.timestamptz, 2, 10, .choice(8, utc)),
        ]
        for expected in cases {
            let element = self.elements(of: expected.type)[0]
            #expect(element[1] == Thrift.i32(expected.physical))
            #expect(element[6] == Thrift.i32(expected.converted))
            #expect(element[10] == expected.logical)
        }
    }

    @Test("the physical type of a decimal holds its precision", arguments: 1...38) func decimals(precision: Int) {
        let type = ColumnType.decimal(precision: precision, scale: 1)
        let element = self.elements(of: type)[0]
        let physical: Int = precision <= 9 ? 1 : (precision <= 18 ? 2 : 7)
        #expect(element[1] == Thrift.i32(physical))
        #expect(element[6] == Thrift.i32(5))
        #expect(element[7] == Thrift.i32(1))
        #expect(element[8] == Thrift.i32(precision))
        #expect(element[10] == Thrift.choice(5, [1: .i32(1), 2: .i32(precision)]))
        guard let size = element[2]?.integer else { return }
        let greatest: Int128 = Int128.max >> (128 - 8 * size)
        #expect(type.decimalMax <= greatest)
    }

    @Test("lists and maps have three levels, and a key is required") func levels() {
        func outline(_ type: ColumnType) -> [[Thrift?]] { self.elements(of: type).map { [$0[4], $0[3], $0[6]] } }
        let element = ColumnField(id: 2, name: "element", type: .int)
        let list: [[Thrift?]] = [
            [.text("a"), .i32(1), .i32(3)], [.text("list"), .i32(2), nil], [.text("element"), .i32(1), nil],
        ]
        #expect(outline(.list(element)) == list)
        let key = ColumnField(id: 2, name: "key", type: .int, isRequired: true)
        let map: [[Thrift?]] = [
            [.text("a"), .i32(1), .i32(1)], [.text("key_value"), .i32(2), nil], [.text("key"), .i32(0), nil],
            [.text("value"), .i32(1), nil],
        ]
        #expect(outline(.map(key: key, value: ColumnField(id: 3, name: "value", type: .int))) == map)
    }

    @Test("local times are read with and without their converted type", arguments: [true, false])
    func localTimes(isUpgraded: Bool) throws {
        let fields = [ColumnField(id: 1, name: "a", type: .time), ColumnField(id: 2, name: "b", type: .timestamp)]
        let converted: [Thrift] = FileSchema.elements(of: fields, isUpgraded: isUpgraded).compactMap { $0[6] }
        #expect(converted.count == (isUpgraded ? 2 : 0))
        let reader = try ParquetReader(ParquetWriter(fields: fields, isUpgraded: isUpgraded).finish().bytes)
        #expect(reader.fields == fields)
    }
}
