import Testing

@testable import Schemas

@Suite struct ProtobufOutlineTests {
    private static let order = """
        import "google/type/date.proto";
        message Order {
          required int32 order_id = 1 [default = 7, (confluent.field_meta).doc = "The key."];
          repeated Line lines = 2; map<int32, bool> flags = 3; oneof due { google.type.Date day = 4; bool now = 5; }
          message Line { optional string sku = 1; optional Order parent = 2; }
        }
        """

    @Test("The table has each field before the fields of its type")
    func table() throws {
        let expected = [
            SchemaField(path: ["order_id"], type: "required int32", defaultValue: .number("7"), doc: "The key."),
            SchemaField(path: ["lines"], type: "repeated Order.Line"),
            SchemaField(path: ["lines", "sku"], type: "optional string"),
            SchemaField(path: ["lines", "parent"], type: "optional Order"),
            SchemaField(path: ["flags"], type: "map<int32, bool>"),
            SchemaField(path: ["day"], type: "google.type.Date (oneof due)"),
            SchemaField(path: ["now"], type: "bool (oneof due)"),
        ]
        #expect(try ProtobufSchema(Self.order).fields(of: .first) == expected)
    }

    @Test("Indexes are ambiguous only where the entry of a map may have shifted them")
    func ambiguousIndexes() throws {
        let schema = try ProtobufSchema(
            "message A { map<int32, bool> m = 1; message B {} message C {} } message D { message E {} message F {} }")
        let paths: [[Int]] = [[0], [1], [0, 0], [0, 1], [0, 2], [0, 3], [1, 1]]
        let ambiguous = paths.filter { schema.ambiguity(of: MessagePath($0)) != nil }
        #expect(ambiguous == [[0, 1], [0, 2]])
        let deep = try ProtobufSchema(
            "message A { map<int32, bool> m = 1; message B { message X {} } message C { message Y {} message Z {} } }")
        #expect(deep.ambiguity(of: MessagePath([0, 1, 0])) != nil)
        #expect(deep.ambiguity(of: MessagePath([0, 1, 1])) == nil)
    }

    @Test("A path exists if a record of any message can have it")
    func paths() throws {
        let schema = try ProtobufSchema(Samples.proto3)
        for path in [
            [], ["next", "note_text"], ["acct"], ["lines", "k", "count"], ["extra", "x", "y"], ["any", "x"],
        ] {
            #expect(schema.hasField(at: path))
        }
        for path in [["note"], ["key"], ["id", "x"], ["lines", "k", "x"], ["at", "seconds"], ["count", "value"]] {
            #expect(!schema.hasField(at: path))
        }
        #expect(try ProtobufSchema(Self.order).hasField(at: ["sku"]))
        #expect(schema.readablePath(["next", "account"], in: .first) == ["next", "acct"])
        #expect(schema.readablePath(["extra", "note_text"], in: .first) == ["extra", "note_text"])
    }

    @Test("An example has one element of each list and one member of each oneof")
    func example() throws {
        let expected = #"{"orderId":0,"lines":[{"sku":""}],"flags":{"0":false},"day":{"year":2026,"month":1,"day":1}}"#
        #expect(try ProtobufSchema(Self.order).example(of: .first).compact == expected)
    }

    @Test(
        "An example can be encoded",
        arguments: [
            Samples.proto3, Samples.proto2, Samples.logical,
            "message A { required int32 n = 1; optional B b = 2; } message B { required B b = 1; }",
            "message A { required int32 aB = 1; required string a_b = 2; }",
            "import 'google/protobuf/descriptor.proto'; message A { required google.protobuf.FileDescriptorSet s = 1; }",
        ])
    func anExampleCanBeEncoded(text: String) throws {
        let schema = try ProtobufSchema(text)
        #expect(try schema.encode(schema.example(of: .first), as: .first) != [])
    }
}
