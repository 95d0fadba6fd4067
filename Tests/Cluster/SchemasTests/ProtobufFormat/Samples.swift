import Core
import Wire

@testable import Schemas

enum Samples {
    static let proto3 = #"""
        syntax = "proto3"; // A comment.
        package shop;
        import "google/protobuf/struct.proto"; import "google/protobuf/any.proto"; import "confluent/meta.proto";
        import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
        import "google/protobuf/wrappers.proto"; import "google/protobuf/field_mask.proto";
        option java_package = "x"; option go_package = 'y' "z";
        message Order {
          string note_text = 2 [(confluent.field_meta) = { tags: ["b", "a"] params { key: "k" value: "v" } }];
          int32 id = 1; map<string, Line> lines = 3; repeated sint64 deltas = 4; optional bool paid = 5;
          oneof payment { bytes token = 7; uint64 account = 6 [json_name = "acct"]; }
          State state = 8; Order next = 9; float weight = 10; map<bool, double> odds = 11;
          google.protobuf.Struct extra = 12; google.protobuf.Any any = 13; google.protobuf.Timestamp at = 14;
          google.protobuf.Duration wait = 15; google.protobuf.Int64Value count = 16;
          google.protobuf.FieldMask mask = 17;
          reserved 100 to max, 50; reserved "old";
          message Line { fixed32 count = 1; }
          enum State { NEW = 0; DONE = 2; LOST = -1; }
        }
        service Shop { rpc Watch(Order) returns (stream Order.Line) { option deprecated = true; } }
        """#

    static let logical = """
        syntax = "proto3";
        import "confluent/type/decimal.proto"; import "google/type/decimal.proto"; import "google/type/money.proto";
        import "google/type/date.proto"; import "google/type/timeofday.proto"; import "google/type/datetime.proto";
        message Sale {
          confluent.type.Decimal total = 1; google.type.Decimal rate = 2; google.type.Money price = 3;
          google.type.Date day = 4; google.type.TimeOfDay time = 5; google.type.DateTime due = 6;
        }
        """

    static let proto2 = #"""
        package old;
        import "google/protobuf/descriptor.proto";
        message Row {
          message Before {}
          required int32 id = 1 [default = -0x10, (rule).low = 1e3, (rule).name = "\303\251\n"];
          repeated group Part = 2 { optional bytes raw = 3 [default = "\0\xff\""]; }
          repeated int32 list = 4; optional Kind kind = 5 [default = B];
          extensions 100 to 199;
        }
        enum Kind { option allow_alias = true; A = 1; B = 2; C = 2; reserved 5 to max; }
        message Rule { optional double low = 1; optional string name = 2; }
        extend google.protobuf.FieldOptions { optional Rule rule = 5000; }
        extend Row { optional string tag = 100; }
        """#
}

extension ProtobufSchema {
    init(_ text: String, _ imports: KeyValuePairs<String, ProtobufSchema> = [:], isNew: Bool = true) throws(SchemaError)
    {
        try self.init(text, imports: imports.map { SchemaImport(name: $0.key, schema: $0.value) }, isNew: isNew)
    }

    init(proto3 text: String, _ imports: KeyValuePairs<String, ProtobufSchema> = [:]) throws(SchemaError) {
        try self.init("syntax = 'proto3';\n" + text, imports)
    }

    func json(_ payload: [UInt8], style: RecordStyle = .standard) throws(SchemaError) -> String {
        var writer = JSONWriter()
        try self.decode(ByteSlice(payload), as: .first, style: style, into: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    func payload(_ json: String) throws(SchemaError) -> [UInt8] {
        try self.encode(try ExactJSON(Array(json.utf8), else: .invalidData), as: .first)
    }

    func conflicts(reading writer: ProtobufSchema) throws(SchemaError) -> [String] {
        var budget = Budget.steps
        return try self.conflicts(reading: writer, &budget)
    }
}

/// The error that the body throws.
func failure<Result>(_ body: () throws -> Result) -> SchemaError? {
    do {
        _ = try body()
        return nil
    } catch {
        return error as? SchemaError
    }
}

func hex(_ text: String) -> [UInt8] { text.split(separator: " ").compactMap { UInt8($0, radix: 16) } }

func base64(_ bytes: [UInt8]) -> String { String(decoding: Base64.encode(bytes), as: UTF8.self) }
