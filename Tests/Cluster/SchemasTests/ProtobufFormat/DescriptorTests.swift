import Schemas
import Testing
import Wire

@Suite struct DescriptorTests {
    /// From protoc 3.21.12, for
    /// `syntax = "proto3"; package p; message A { map<string, int32> m = 1; message B {} optional B b = 2; }`.
    private static let fromProtoc = """
        CgdhLnByb3RvEgFwInoKAUESGQoBbRgBIAMoCzILLnAuQS5NRW50cnlSAW0SGQoBYhgCIAEoCzIGLnAuQS5CSABSAWKIAQEaNAoG\
        TUVudHJ5EhAKA2tleRgBIAEoCVIDa2V5EhQKBXZhbHVlGAIgASgFUgV2YWx1ZToCOAEaAwoBQkIECgJfYmIGcHJvdG8z
        """

    @Test("A map entry of a descriptor keeps its index")
    func aMapEntryOfADescriptorKeepsItsIndex() throws {
        let stored = try ProtobufSchema(try ProtobufSchema(Self.fromProtoc).text(normalized: false))
        let expected = """
            syntax = "proto3";
            package p;

            message A {
              repeated .p.A.MEntry m = 1;
              optional .p.A.B b = 2;
              message MEntry {
                option map_entry = true;
                string key = 1;
                int32 value = 2;
              }
              message B {
              }
            }

            """
        #expect(stored.text(normalized: false) == expected)
        // confluent-kafka-python writes these indexes as 04 00 02.
        #expect(stored.recordName(of: MessagePath([0, 1])) == "p.A.B")
        #expect(try stored.json(hex("0a 05 0a 01 6b 10 07")) == #"{"m":{"k":7}}"#)
        #expect(try ProtobufSchema(stored.text(normalized: true)).path(ofMessage: "A.B") == MessagePath([0, 0]))
    }

    @Test("A file and its descriptor normalize alike", arguments: [Samples.proto3, Samples.proto2])
    func aFileAndItsDescriptorNormalizeAlike(text: String) throws {
        let file = try ProtobufSchema(text)
        let descriptor = try ProtobufSchema(file.serialized)
        #expect(descriptor.text(normalized: true) == file.text(normalized: true))
        #expect(
            try ProtobufSchema(descriptor.text(normalized: false)).text(normalized: true) == file.text(normalized: true)
        )
    }

    @Test("Only declared options pass through a descriptor")
    func onlyDeclaredOptionsPassThroughADescriptor() throws {
        let text = try ProtobufSchema(try ProtobufSchema(Samples.proto2 + "option (lost) = 1;").serialized).text(
            normalized: false)
        #expect(text.contains(#"[default = -16, (old.rule) = { low: 1000.0, name: "é\n" }]"#))
        #expect(!text.contains("lost"))
    }

    @Test("Indexes count declared messages")
    func indexesCountDeclaredMessages() throws {
        let schema = try ProtobufSchema(Samples.proto3)
        for name in ["shop.Order.Line", ".shop.Order.Line", "Order.Line"] {
            #expect(schema.path(ofMessage: name) == MessagePath([0, 0]))
        }
        for name in ["", "shop", "Line", "Order.State", "Order.LinesEntry"] {
            #expect(schema.path(ofMessage: name) == nil)
        }
        for indexes in [[], [-1], [1], [0, 1], [.max]] { #expect(schema.recordName(of: MessagePath(indexes)) == nil) }
        #expect(try ProtobufSchema(schema.serialized).recordName(of: MessagePath([0, 1])) == "shop.Order.LinesEntry")
        let printed = try ProtobufSchema(Samples.proto2).text(normalized: false)
        #expect(try ProtobufSchema(printed).path(ofMessage: "Row.Part") == MessagePath([0, 1]))
    }

    @Test(
        "What text cannot express is refused",
        arguments: [
            (12, "editions", "Protobuf editions are not supported; use the syntax proto2 or proto3"),
            (2, "a; b", "'a; b' is not a valid package"), (4, "\n\u{2}A}", "'A}' is not a valid name"),
        ])
    func whatTextCannotExpressIsRefused(number: Int, content: String, message: String) {
        var writer = ProtobufWriter()
        writer.write(number, text: content)
        #expect(failure { try ProtobufSchema(base64(writer.bytes)) }?.message == "descriptor: " + message)
    }
}
