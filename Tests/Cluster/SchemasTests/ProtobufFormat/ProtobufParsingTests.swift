import Testing

@testable import Schemas

@Suite struct ProtobufParsingTests {
    @Test(
        "Faults have their place",
        arguments: [
            ("edition = '2023';", "1, column 1: Protobuf editions are not supported; use the syntax proto2 or proto3"),
            ("syntax = 'proto4';", "1, column 10: the syntax must be proto2 or proto3, not 'proto4'"),
            ("message A {\n  optional B b = 1;\n}", "2, column 3: 'B' is not a known type"),
            ("message A {", "1, column 12: expected '}', found the end of the text"),
            ("/* é */ /*/", "1, column 9: the comment is not closed"),
            ("option a = 'x\\q';", "1, column 14: invalid escape sequence"),
            ("option a = 09;", "1, column 12: invalid number"),
            ("message A { optional int32 a = 0; }", "1, column 32: expected an integer from 1 to 536870911"),
            (
                "message A { map<float, A> a = 1; }",
                "1, column 13: the key of a map must be an integer, a boolean or a string"
            ),
            ("message A {} message A {}", "1, column 22: 'A' is already defined"),
        ])
    func faultsHaveTheirPlace(text: String, message: String) {
        for isNew in [true, false] {
            #expect(failure { try ProtobufSchema(text, isNew: isNew) }?.message == "line " + message)
        }
    }

    @Test(
        "Only new schemas are validated",
        arguments: [
            "message A { optional int32 a = 1; optional int32 b = 1; }",
            "message A { optional int32 a = 1; optional int32 a = 2; }",
            "message A { reserved 9, 1 to 3; optional int32 a = 2; }",
            "message A { reserved 'a'; optional int32 a = 2; }",
            "message A { reserved 1 to 3; extensions 3; }", "message A { optional int32 a = 19000; }",
            "message A { int32 a = 1; }", "message A { optional int32 a = 1 [default = 'x']; }",
            "message A { oneof o {} }",
            "message A { repeated string a = 1 [packed = true]; }", "message A {} extend A { optional int32 a = 1; }",
            "enum E {}", "enum E { A = 1; B = 1; }", "enum E { A = 1; } enum F { A = 1; }", "import 'missing.proto';",
            "syntax = 'proto3'; enum E { A = 1; }", "syntax = 'proto3'; message A { required int32 a = 1; }",
            "syntax = 'proto3'; message A { int32 a_b = 1; int32 aB = 2; }",
            "message A { message B {} } message C { message A {} optional A.B b = 1; }",
        ])
    func onlyNewSchemasAreValidated(text: String) throws {
        #expect(failure { try ProtobufSchema(text) }?.code == .invalidSchema)
        _ = try ProtobufSchema(text, isNew: false)
    }

    @Test("Names resolve from the innermost scope")
    func namesResolveFromTheInnermostScope() throws {
        let schema = try ProtobufSchema(
            proto3: "package p.q; message T {} message A { message T {} T a = 1; q.T b = 2; .p.q.T T2 = 3; }")
        #expect(schema.text(normalized: true).contains("  .p.q.A.T a = 1;\n  .p.q.T b = 2;\n  .p.q.T T2 = 3;\n"))
    }

    @Test("Only public imports are passed on")
    func onlyPublicImportsArePassedOn() throws {
        let inner = try ProtobufSchema(proto3: "message T {}")
        let user = "import 'b'; message A { T t = 1; }"
        _ = try ProtobufSchema(proto3: user, ["b": try ProtobufSchema(proto3: "import public 'a';", ["a": inner])])
        let closed = try ProtobufSchema(proto3: "import 'a';", ["a": inner])
        #expect(failure { try ProtobufSchema(proto3: user, ["b": closed]) }?.code == .invalidSchema)
    }

    @Test("A reference wins over a built-in import")
    func aReferenceWinsOverABuiltInImport() throws {
        let own = try ProtobufSchema(proto3: "package google.protobuf; message Timestamp { string text = 1; }")
        let schema = try ProtobufSchema(
            proto3: "import 'google/protobuf/timestamp.proto'; message A { google.protobuf.Timestamp t = 1; }",
            ["google/protobuf/timestamp.proto": own])
        #expect(try schema.json(hex("0a 03 0a 01 78")) == #"{"t":{"text":"x"}}"#)
    }

    @Test(
        "A file is printed in one form, and sorted when it is normalized",
        arguments: [
            ("", false, "syntax = \"proto2\";\n"),
            (
                "option (b)={x:[1,-2];y<>}; /**/ option a='\\x41\\1';", false,
                "syntax = \"proto2\";\n\noption (b) = { x: [1, -2], y: {} };\noption a = \"A\\001\";\n"
            ),
            (
                "syntax='proto3';enum E{Z=0;B=2;A=-1;}", true,
                "syntax = \"proto3\";\n\nenum E {\n  Z = 0;\n  A = -1;\n  B = 2;\n}\n"
            ),
            (
                "message A{optional int32 b=2[default=010];map<int32,A>a=1;}", true,
                "syntax = \"proto2\";\n\nmessage A {\n  map<int32, .A> a = 1;\n  optional int32 b = 2 [default = 8];\n}\n"
            ),
        ])
    func printing(text: String, normalized: Bool, expected: String) throws {
        #expect(try ProtobufSchema(text).text(normalized: normalized) == expected)
    }

    @Test("Printed text prints the same", arguments: [Samples.proto3, Samples.proto2], [false, true])
    func printedTextPrintsTheSame(text: String, normalized: Bool) throws {
        let printed = try ProtobufSchema(text).text(normalized: normalized)
        #expect(try ProtobufSchema(printed).text(normalized: normalized) == printed)
    }

    @Test("A record can hold a descriptor or a variant")
    func aRecordCanHoldADescriptorOrAVariant() throws {
        let schema = try ProtobufSchema(
            proto3: """
                import 'google/protobuf/descriptor.proto'; import 'confluent/type/variant.proto';
                message A { google.protobuf.DescriptorProto d = 1; confluent.type.Variant v = 2; }
                """)
        let json = #"{"d":{"field":[{"type":"TYPE_BOOL"}],"options":{"mapEntry":true}},"v":{"value":"AA=="}}"#
        let payload = hex("0a 08 12 02 28 08 3a 02 38 01 12 03 12 01 00")
        #expect(try schema.json(payload) == json)
        #expect(try schema.payload(json) == payload)
    }

    @Test("A field can have each type of the built-in files", arguments: ["proto2", "proto3"])
    func builtInTypes(syntax: String) throws {
        for (path, _) in BuiltInImports.declarations {
            let types = try #require(BuiltInImports.file(at: path)).types
            let messages: [String] = types.messages.filter { !$0.value.isMapEntry }.map(\.key)
            let fields: [String] = (messages + Array(types.enums.keys)).sorted().enumerated().map {
                "optional \($0.element) f\($0.offset) = \($0.offset + 1);"
            }
            let schema = try ProtobufSchema("syntax = '\(syntax)'; import '\(path)'; message A { \(fields.joined()) }")
            #expect(try ProtobufSchema(schema.serialized).text(normalized: true) == schema.text(normalized: true))
        }
    }

    @Test("Proto3 can use the enums of descriptor.proto, and no other enum of proto2")
    func closedEnums() throws {
        let schema = try ProtobufSchema(
            proto3: """
                import 'google/protobuf/descriptor.proto';
                message A { google.protobuf.FieldDescriptorProto.Type t = 1; }
                """)
        let json = #"{"t":"TYPE_DOUBLE"}"#
        #expect(try schema.payload(json) == hex("08 01"))
        #expect(try schema.json(hex("08 01")) == json)
        let other = try ProtobufSchema("enum E { X = 0; }")
        let refusal = failure { try ProtobufSchema(proto3: "import 'e'; message A { E e = 1; }", ["e": other]) }
        #expect(refusal?.message.hasSuffix("has an enum of proto2, which proto3 does not allow") == true)
    }

    @Test("Line ends and a byte order mark change nothing", arguments: ["\n", "\r\n", "\r"], ["", "\u{FEFF}"])
    func lineEnds(end: String, mark: String) throws {
        func saved(_ lines: [String]) throws -> String {
            try ProtobufSchema(mark + lines.joined(separator: end)).text(normalized: true)
        }
        let lines = ["// A licence.", "/* More", "*/ message A { // é", "optional int32 a = 1; } // The end."]
        let plain = try ProtobufSchema("message A { optional int32 a = 1; }")
        let wrapped = [String(plain.serialized.prefix(8)), String(plain.serialized.dropFirst(8)), ""]
        #expect(try saved(lines) == plain.text(normalized: true))
        #expect(try saved(wrapped) == plain.text(normalized: true))
        #expect(failure { try saved(lines + ["é"]) }?.message == "line 5, column 1: unexpected character")
    }

    @Test("A comment does not hide a file with other line ends", arguments: ["\u{85}", "\u{2028}", "\u{2029}"])
    func otherLineEnds(end: String) throws {
        let refusal = failure { try ProtobufSchema("// A licence.\(end)message A {}") }
        #expect(refusal?.message == "line 1, column 1: lines must end with LF, CR LF or CR")
        #expect(try ProtobufSchema("message A {} // A\(end)note.").recordName(of: .first) == "A")
        #expect(try ProtobufSchema("// A\(end)licence.\nmessage A {}").recordName(of: .first) == "A")
    }

    @Test("A stored schema may have a CR inside a comment")
    func aStoredSchemaMayHaveACRInsideAComment() throws {
        #expect(try ProtobufSchema("// A\rlicence.\nmessage A {}", isNew: false).recordName(of: .first) == "A")
        #expect(try ProtobufSchema("// Gone:\rmessage B {}\nmessage A {}", isNew: false).recordName(of: .first) == "A")
    }
}
