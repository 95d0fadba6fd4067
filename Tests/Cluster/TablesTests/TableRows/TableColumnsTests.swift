import Schemas
import Testing

@testable import Tables

struct TableColumnsTests {
    @Test("types widen, aliases match, and a forbidden change adds a column") func avroEvolution() throws {
        let table = TestTable()
        try table.add(.avro, avroRecord(["a": "'int'", "b": "'int'"]), "{'a':1,'b':2}")
        try table.add(.avro, avroRecord(["b": "'double'", "c": "'long','aliases':['a']"]), "{'b':0.5,'c':3}")
        try table.add(.avro, avroRecord(["a": "'int'", "c": "'long'"]), "{'a':4,'c':5}")
        try table.expect(["{'a':1,'b':2}", "{'a':3,'b_2':0.5}", "{'a':5,'a_2':4}"])
        #expect(table.outline == "a:long b:int b_2:double a_2:int")
        #expect(table.columns.schemaID == 3)
    }

    @Test("Protobuf matches by name, so a new field never takes the column of its number") func numbers() throws {
        let table = TestTable()
        try table.add(.protobuf, "syntax='proto3'; message M { int32 a=1; int32 b=2; }", "{'a':1,'b':2}")
        try table.add(.protobuf, "syntax='proto3'; message M { int64 z=1; int32 b=3; }", "{'z':3,'b':4}")
        try table.add(.protobuf, "syntax='proto3'; message N { int32 n=1; int32 a=2; }", "{'n':5,'a':6}")
        try table.expect(["{'a':1,'b':2}", "{'z':3,'b':4}", "{'n':5,'a':6}"])
        #expect(table.outline == "a:int b:int z:long n:int")
    }

    @Test("renumbered fields keep their columns", arguments: [TableColumns.Mapping.first, .second])
    func renumbered(mapping: TableColumns.Mapping) throws {
        let table = TestTable(mapping)
        let rows = ["{'nickname':'n','city':'c','email':'e'}", "{'city':'d','email':'f'}", "{'city':'g','phone':'p'}"]
        let fields = ["nickname=1; string city=2; string email=3", "city=1; string email=2", "city=1; string phone=3"]
        for (list, row) in zip(fields, rows) {
            try table.add(.protobuf, "syntax='proto3'; message Value { string \(list); }", row)
        }
        _ = try table.translate()
        let type: String = mapping == .first ? "" : "_kafka_type:string "
        #expect(table.outline == type + "nickname:string city:string email:string phone:string")
        try table.expect(rows.map { "{'_kafka_type':'Value',\($0.dropFirst())" })
    }

    @Test("renumbered fields keep the columns that release 0.4.0 has added") func renumberedLater() throws {
        var nodes: [ColumnNode] = []
        for (index, name) in ["nickname", "city", "email"].enumerated() {
            let keys = [ColumnNode.Key("M", number: index + 1), ColumnNode.Key(name)]
            nodes.append(ColumnNode(name: name, form: .primitive(.string), keys: keys))
        }
        var stored = TableColumns(mapping: .first)
        stored.add(RowShape(nodes: nodes))
        let table = TestTable(continuing: stored)
        let row = "{'city':'c','email':'e'}"
        try table.add(.protobuf, "syntax='proto3'; message M { string city=1; string email=2; }", row)
        try table.expect([row])
        #expect(table.columns == stored)
    }

    @Test("names that are reserved or differ only in case get a suffix") func names() throws {
        let table = TestTable()
        let schema = "{'properties':{'a':{},'A':{},'a_2':{},'_POS':{},'_kafka_key':{},'x.y':{}}}"
        try table.add(.json, schema, "{'a':1,'A':2,'x.y':3}")
        try table.expect(["{'a':'1','A_3':'2','x_y':'3'}"])
        #expect(table.outline == "a:string A_3:string a_2:string _POS_2:string _kafka_key_2:string x_y:string")
    }

    @Test("a value with a field that finds no room is kept as JSON") func overflow() throws {
        let table = TestTable()
        let properties: [String] = (0..<1100).map { "'p\($0)':{'type':'integer'}" }
        try table.add(.json, "{'properties':{\(properties.joined(separator: ","))}}", "{'p0':1,'p1099':2}")
        let rows = try table.translate().0.rows
        #expect(rows.fields.count == 1009)
        #expect(rows.columns[8].value(row: 0) == ColumnValue.long(1))
        #expect(rows.columns.last?.value(row: 0) == ColumnValue.bytes(TestTable.quoted("{'p0':1,'p1099':2}")))
    }

    @Test("a type with a billion paths leaves room for the next field") func manyPaths() throws {
        let table = TestTable()
        let levels: [String] = (0..<30).map { (n: Int) in "message L\(n) { L\(n + 1) a=1; L\(n + 1) b=2; }" }
        let text = "syntax='proto3'; message M { L0 tree=1; int32 id=2; } message L30 {} \(levels.joined())"
        try table.add(.protobuf, text, "{'id':9}")
        let rows = try table.translate().0.rows
        #expect(rows.columns.last?.value(row: 0) == ColumnValue.int(9))
    }

    @Test("the stored bytes stay the same, and other bytes are refused") func encoding() throws {
        let table = TestTable()
        try table.add(.avro, avroRecord(["a": "'int'"]), "{'a':1}")
        _ = try table.translate()
        var bytes: [UInt8] = [1, 2, 0, 2, 24, 2, 97, 12, 2, 0xAF, 0x63, 0xDC, 0x4C, 0x86, 0x01, 0xEC, 0x8C, 0, 0]
        #expect(table.columns.encoded == bytes)
        var damaged: [[UInt8]] = bytes.indices.map { Array(bytes[..<$0]) }
        bytes[0] = 3
        damaged.append(bytes)
        for other in damaged {
            #expect(throws: SchemaError(.invalidData, "")) { try TableColumns(encoded: other) }
        }
    }
}
