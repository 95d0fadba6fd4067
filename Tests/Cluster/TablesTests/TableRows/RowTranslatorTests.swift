import Core
import Metadata
import Schemas
import Tables
import Testing
import Wire

struct RowTranslatorTests {
    @Test("a topic without schemas has its bytes, and repeated headers") func bytes() throws {
        let table = TestTable()
        let name = ByteSlice([104])
        table.add(raw: [118], headers: [RecordHeader(key: name, value: name), RecordHeader(key: name, value: nil)])
        let row = """
            {'_kafka_partition':3,'_kafka_offset':0,'_kafka_epoch':7,'_kafka_timestamp':5000,'_kafka_key':'k',
            '_kafka_headers':[{'key':'h','value':'h'},{'key':'h'}],'_kafka_raw':'v'}
            """
        try table.expect([row], with: KafkaColumn.allCases)
    }

    @Test("Avro's types become columns, and a short decimal keeps its sign") func avro() throws {
        let table = TestTable()
        let schema = avroRecord([
            "d": "{'type':'bytes','logicalType':'decimal','precision':30,'scale':2}",
            "t": "{'type':'long','logicalType':'timestamp-millis'}", "u": "['null','int','string']",
            "m": "{'type':'map','values':{'type':'array','items':['null','int']}}",
            "n": avroRecord(["next": "['null','N']"], named: "N"),
        ])
        try table.add(.avro, schema)
        table.add(payload: [2, 0xFF, 4, 4, 2, 120, 2, 2, 107, 4, 0, 2, 6, 0, 0, 2, 0])
        try table.expect(["{'d':-1,'t':2000,'u':{'string':'x'},'m':{'k':[null,3]},'n':{'next':{'next':null}}}"])
        let outline = """
            d:decimal(30,2) t:timestamptz u:(int:int string:string) m:map(key:string value:list(element:int)) \
            n:(next:string)
            """
        #expect(table.outline == outline)
    }

    @Test("Protobuf has defaults and well-known types, and empty and recursive messages are JSON")
    func protobuf() throws {
        let table = TestTable()
        let schema = """
            syntax='proto3'; import 'google/protobuf/timestamp.proto'; import 'google/protobuf/wrappers.proto';
            message M { uint64 u=1; google.protobuf.Timestamp t=2; google.protobuf.Int32Value w=3; E e=4; N n=5;
            repeated sint32 r=9; } message E {} message N { N n=1; }
            """
        let rest = "'u':'18446744073709551615','w':0,'e':{},'n':{'n':{'n':{}}},'r':[-1,2]"
        try table.add(.protobuf, schema, "{}", "{'t':'1970-01-01T00:00:01.5Z',\(rest)}")
        try table.expect(["{'u':0,'r':[]}", "{'t':1500000,\(rest)}"])
        #expect(table.outline == "u:decimal(20,0) t:timestamptz w:int e:string n:(n:string) r:list(element:int)")
    }

    @Test("in Protobuf, the last of a oneof and of a key wins, and messages are merged") func occurrences() throws {
        let table = TestTable()
        let schema = """
            syntax='proto3'; message M { oneof o { int32 a=1; int32 b=2; } map<int32,int32> m=3; P p=4; }
            message P { int32 x=1; int32 y=2; }
            """
        try table.add(.protobuf, schema)
        table.add(payload: [0, 16, 2, 34, 2, 8, 7, 8, 1, 26, 4, 8, 1, 16, 5, 26, 4, 8, 1, 16, 6, 34, 2, 16, 8])
        try table.expect(["{'a':1,'m':{'1':6},'p':{'x':7,'y':8}}"])
    }

    @Test("in Protobuf, the last of a text key wins, and an absent key is the empty one") func textKeys() throws {
        let table = TestTable()
        try table.add(.protobuf, "syntax='proto3'; message M { map<string,int32> m=1; }")
        let entries: [[UInt8]] = [[10, 1, 97, 16, 1], [16, 2], [10, 1, 98], [10, 1, 97, 16, 3], [10, 0, 16, 4]]
        table.add(payload: [0] + entries.flatMap { [10, UInt8($0.count)] + $0 })
        try table.expect(["{'m':{'b':0,'a':3,'':4}}"])
    }

    @Test("a nested message whose index a map may have shifted gets no columns") func ambiguousMessage() throws {
        let table = TestTable()
        let schema = """
            syntax='proto3';
            message M { map<int32,int32> m=1; message Paid { int32 paid=1; } message Refund { int32 refund=1; } }
            """
        try table.add(.protobuf, schema)
        table.add(payload: [4, 0, 0, 8, 5])
        table.add(payload: [4, 0, 2, 8, 5])
        let errors: [String] = try table.translate().0.rows.texts(.error)
        let causes: [String] = errors.map { String($0.prefix(24)) }
        #expect(causes == ["-", "the message is ambiguous"])
        #expect(table.outline == "paid:int")
    }

    @Test("JSON follows references, and keeps the bytes of a record with undeclared properties") func json() throws {
        let table = TestTable()
        let schema = """
            {'type':'object','properties':{'i':{'oneOf':[{'type':'null'},{'$ref':'#/definitions/i'}]},
            't':{'type':'string','format':'date-time'},'r':{'$ref':'#'},
            'm':{'type':'object','additionalProperties':{'type':'number'}}},'definitions':{'i':{'type':'integer'}}}
            """
        try table.add(.json, schema, "{'i':-1e3,'t':'1970-01-01T01:00:01+01:00','r':{},'m':{'k':1}}", "{'i':1,'z':2}")
        table.add(payload: TestTable.quoted("{'i':1.5}"))
        try table.expect([
            "{'i':-1000,'t':1000000,'r':{},'m':{'k':1}}", "{'i':1}",
            "{'_kafka_error':'at i: 1.5 is not an integer of 64 bits'}",
        ])
        #expect(table.outline == "i:long t:timestamptz r:string m:map(key:string value:double)")
        let hasBytes: [Bool] = try table.translate().0.rows.texts(.raw).map { $0 != "-" }
        #expect(hasBytes == [false, true, true])
    }

    @Test("a record that fails halfway leaves only its bytes and the reason") func errors() throws {
        let table = TestTable()
        try table.add(.avro, avroRecord(["a": "'int'", "m": "{'type':'map','values':'int'}"]))
        table.add(payload: [2, 4, 2, 107, 2])
        table.add(payload: [2, 4, 2, 107, 2, 2, 107, 2, 0])
        table.add(raw: [0, 0, 0, 0, 0])
        table.add(raw: nil)
        table.add(payload: [4, 0])
        try table.expect([
            "{'_kafka_error':'at m: the payload ends within a value'}", "{'_kafka_error':'at m: a key occurs twice'}",
            "{'_kafka_error':'no such id'}", "{}", "{'a':2,'m':{}}",
        ])
        let raw = try table.translate().0.rows.texts(.raw)
        #expect(raw.first == "\0\0\0\0\u{1}\u{2}\u{4}\u{2}k\u{2}")
    }

    @Test("it stops before a record whose schema is pending, and when it is full") func stops() throws {
        let table = TestTable()
        for _ in 0..<3 { table.add(raw: [1]) }
        table.add(raw: [0, 0, 0, 0, 9])
        let (translator, pending) = try table.translate(from: 1)
        #expect(translator.rows.rowCount == 2)
        #expect(pending?.offset == Offset(rawValue: 3))
        #expect(pending?.cause == RowTranslator.Cause.needsSchema(SchemaFrame.Name.id(9)))
        let full = try table.translate(bytesMax: 1).1
        #expect(full?.offset == Offset(rawValue: 1))
        #expect(full?.cause == RowTranslator.Cause.full)
    }

    @Test("with the latest schema, an id counts only if the value does not decode without it") func latest() throws {
        let table = TestTable()
        try table.add(.avro, avroRecord(["a": "'int'", "s": "'string'"]))
        table.values = .latest
        table.unframed = .schema(table.schemas[0])
        table.add(raw: [0, 6, 97, 98, 99])
        table.add(payload: [2, 2, 120])
        table.add(raw: [4, 0])
        try table.expect(["{'a':0,'s':'abc'}", "{'a':1,'s':'x'}", "{'a':2,'s':''}"])
    }

    @Test("the bytes stay if JSON text lacks an unknown field, or if a double rounds an integer") func rawValues()
        throws
    {
        let table = TestTable()
        try table.add(.protobuf, "syntax='proto3'; message M { E e=1; } message E {}")
        table.add(payload: [0, 10, 2, 8, 1])
        table.add(payload: [0, 10, 0])
        try table.add(.json, "{'properties':{'n':{'type':'number'}}}")
        for text in ["{'n':9007199254740993}", "{'n':1e30}", "{'n':\(Int128.max)1}"] {
            table.add(payload: TestTable.quoted(text))
        }
        let translator = try table.translate().0
        let hasBytes: [Bool] = translator.rows.texts(.raw).map { $0 != "-" }
        #expect(hasBytes == [true, false, true, false, true])
        #expect(translator.errorCount == 0)
    }

    @Test("a JSON property without a type takes any value") func untyped() throws {
        let table = TestTable()
        try table.add(.json, "{'properties':{'a':{'items':{}},'b':{'properties':{'c':{}}}}}", "{'a':1,'b':true}")
        #expect(try table.translate().0.errorCount == 0)
    }

    @Test("Protobuf's null differs from an unset value") func nullValue() throws {
        let table = TestTable()
        let schema = "syntax='proto3'; import 'google/protobuf/struct.proto'; message M { google.protobuf.Value v=1; }"
        try table.add(.protobuf, schema, "{}")
        table.add(payload: [0, 10, 2, 8, 0])
        try table.expect(["{}", "{'v':'null'}"])
    }

    @Test("the memory of a cancelled row counts towards the limit") func cancelledMemory() throws {
        let table = TestTable()
        try table.add(.avro, avroRecord(["a": "{'type':'array','items':'null'}"]))
        // A block of 1,024 elements, and no end.
        for _ in 0..<2 { table.add(payload: [0x80, 0x10]) }
        let stop = try table.translate(bytesMax: 4000).1
        #expect(stop?.cause == RowTranslator.Cause.full)
    }

    @Test("Debezium's placeholder becomes null with a reason, and the other columns stay") func placeholders() throws {
        let table = TestTable()
        table.mode = .debezium
        let row = avroRecord(
            [
                "id": "'int'", "s": "'string'", "t": "{'type':'array','items':'string'}",
                "n": "{'type':'array','items':'long'}",
            ], named: "V")
        let text = "__debezium_unavailable_value"
        let similar = "{'id':1,'s':'\(text)s','t':['a','\(text)'],'n':[95]}"
        let unchanged = "{'id':2,'s':'\(text)','t':['\(text)'],'n':\(Array(text.utf8))}"
        let changes: [String] = [similar, unchanged].map { "{'after':\($0),'op':'u'}" }
        try table.add(.avro, avroRecord(["after": row, "op": "'string'"]), changes[0], changes[1], changes[0])
        try table.expect([similar, "{'id':2}", similar], with: [])
        let translator = try table.translate().0
        let reason = translator.rows.texts(.error)[1]
        #expect(reason.hasPrefix("Debezium did not send the unchanged values of s, t, n, and null"))
        #expect(translator.omissions[1]?.notes == [KafkaColumn.error.rawValue, KafkaColumn.raw.rawValue])
        #expect(translator.errorCount == 1)
    }

    @Test("without an envelope, only a keyed table clears the placeholder") func flatPlaceholders() throws {
        let row = "{'id':1,'s':'__debezium_unavailable_value'}"
        for isKeyed in [true, false] {
            let table = TestTable()
            table.mode = isKeyed ? .upsert : .append
            try table.add(.avro, avroRecord(["id": "'int'", "s": "'string'"]), row)
            try table.expect([isKeyed ? "{'id':1}" : row], with: [])
        }
    }

    @Test("Debezium's row is `after`, and `d` and tombstones delete") func debezium() throws {
        let table = TestTable()
        table.mode = .debezium
        let row = avroRecord(["id": "'int'"], named: "V")
        try table.add(.avro, avroRecord(["before": "['null',\(row)]", "after": "['null','V']", "op": "'string'"]))
        table.add(payload: [2, 2, 2, 4, 2, UInt8(ascii: "u")])
        table.add(payload: [2, 4, 0, 2, UInt8(ascii: "d")])
        table.add(raw: nil)
        table.add(raw: [0, 0, 0, 0, 1, 0, 0, 2, UInt8(ascii: "t")], key: nil)
        table.add(raw: nil, key: nil)
        try table.expect([
            "{'id':2}", "{}", "{}",
            """
            {'_kafka_error':'the source table was truncated, but its rows stay here, because the topic has several \
            partitions; produce tombstones for their keys, or take a snapshot into a new topic'}
            """,
            "{'_kafka_error':'the record has no key, which upserts need'}",
        ])
        let skipped: Set<Int> = try table.translate().0.skippedTruncations
        #expect(skipped == [3])
        let deletes = try table.translate().0.deletes
        #expect(deletes == [1, 2])
        #expect(table.outline == "id:int")
        table.hasOnePartition = true
        let truncation = try table.translate().0.truncation
        #expect(truncation == 3)
    }
}
