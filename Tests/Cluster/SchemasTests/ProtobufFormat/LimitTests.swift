import Core
import Schemas
import Testing
import Wire

@Suite struct LimitTests {
    private static let small = #"""
        package p; option (x) = {a: [1.5e3, "\u00e9"]}; /* c */
        message A { map<int32, A> m = 1; oneof o { group G = 2 {} } optional E e = 3 [default = Z]; reserved 9 to max; }
        enum E { Z = 0; }
        """#
    private static let record = #"""
        {"id":1,"lines":{"k":{"count":2}},"deltas":[1,2],"token":"AQ==","extra":{"a":[1,"b",{}]},"wait":"1.5s",
        "any":{"@type":"/shop.Order","at":"2026-01-01T00:00:00Z"},"mask":"a"}
        """#

    private static func nested(_ depth: Int, in number: Int, around core: [UInt8]) -> [UInt8] {
        (0..<depth).reduce(core) { inner, _ in
            var writer = ProtobufWriter()
            writer.write(1, text: "A")
            writer.write(number, bytes: inner)
            return writer.bytes
        }
    }

    @Test("Deep schemas are refused")
    func deepSchemasAreRefused() throws {
        func messages(_ depth: Int) -> String {
            String(repeating: "message A{", count: depth) + String(repeating: "}", count: depth)
        }
        _ = try ProtobufSchema(try ProtobufSchema(try ProtobufSchema(messages(100)).serialized).text(normalized: true))
        let texts = [
            messages(101), messages(20_000), "option (a) = " + String(repeating: "{a", count: 50_000),
            "option " + String(repeating: "a.", count: 50_000), "package \(String(repeating: "a", count: 1025));",
            base64(Self.nested(1, in: 4, around: Self.nested(200, in: 3, around: []))),
            String(repeating: String(repeating: " ", count: 1000), count: SchemaLimits.textBytesMax / 1000 + 1),
        ]
        for text in texts { #expect(failure { try ProtobufSchema(text) }?.code == .tooLarge) }
    }

    @Test("References are limited")
    func referencesAreLimited() throws {
        var schema = try ProtobufSchema("")
        for index in 0..<SchemaLimits.referencesMax {
            schema = try ProtobufSchema("import public '\(index)';", ["\(index)": schema])
        }
        #expect(failure { try ProtobufSchema("", ["last": schema]) }?.code == .tooLarge)
    }

    @Test("A long chain of types needs no stack")
    func aLongChainOfTypesNeedsNoStack() throws {
        let schema = try ProtobufSchema(proto3: (0..<1000).map { "message M\($0){M\(($0 + 1) % 1000) m=1;}" }.joined())
        #expect(try schema.conflicts(reading: schema) == [])
    }

    @Test("Records are limited")
    func recordsAreLimited() throws {
        let name = String(repeating: "n", count: 100_000)
        let schema = try ProtobufSchema(
            proto3:
                "message A { string s = 1; A a = 2; repeated A r = 3; repeated int32 n = 4; "
                + "bool b = 5 [json_name = '\(name)']; }"
        )
        let deepest = try schema.json(Self.nested(99, in: 2, around: []))
        #expect(try schema.payload(deepest) == Self.nested(99, in: 2, around: []))
        #expect(failure { try schema.json(Self.nested(100, in: 2, around: [])) }?.code == .tooLarge)
        #expect(failure { try schema.payload("{\"a\":\(deepest)}") }?.code == .tooLarge)
        #expect(failure { try schema.json((0..<100).flatMap { _ in hex("1a 02 28 01") }) }?.code == .tooLarge)
        let long = ExactJSON.text(
            String(repeating: String(repeating: "x", count: 1024), count: SchemaLimits.outputBytesMax / 1024))
        let many = ExactJSON.array(Array(repeating: .number("0"), count: SchemaLimits.valuesMax))
        for member in [ExactJSON.Member("s", long), ExactJSON.Member("n", many)] {
            #expect(failure { try schema.encode(.object([member]), as: .first) }?.code == .tooLarge)
        }
    }

    /// All prefixes, a copy for each byte with its lowest bit flipped, and copies with a few random bytes changed.
    private static func variants(of bytes: [UInt8]) -> [[UInt8]] {
        var random = SeededRandom(seed: 1)
        let mutants = (0..<120).map { _ in
            var mutant = bytes
            for _ in 0..<Int.random(in: 1...2, using: &random) {
                let byte = Bool.random(using: &random) ? bytes.randomElement(using: &random) : nil
                mutant[Int.random(in: bytes.indices, using: &random)] =
                    byte ?? UInt8.random(in: 0...255, using: &random)
            }
            return mutant
        }
        let flipped: [[UInt8]] = bytes.indices.map { index in
            var mutant = bytes
            mutant[index] ^= 1
            return mutant
        }
        return bytes.indices.map { Array(bytes[..<$0]) } + flipped + mutants
    }

    /// What `read` makes of the variants that it accepts. It must refuse some, and accept some with a changed byte.
    private static func accepted<Value>(
        variantsOf bytes: [UInt8], sourceLocation: SourceLocation = #_sourceLocation,
        by read: ([UInt8]) throws -> Value
    ) -> [Value] {
        let variants = Self.variants(of: bytes)
        var values: [Value] = []
        var changedCount = 0
        for variant in variants {
            guard let value = try? read(variant) else { continue }
            values.append(value)
            if !bytes.starts(with: variant) { changedCount += 1 }
        }
        #expect(changedCount > 0, "every variant with a changed byte is refused", sourceLocation: sourceLocation)
        #expect(values.count < variants.count, "no variant is refused", sourceLocation: sourceLocation)
        return values
    }

    @Test("A damaged schema is refused or prints stably")
    func aDamagedSchemaIsRefusedOrPrintsStably() throws {
        let descriptor = try #require(Base64.decode(Array(try ProtobufSchema(Self.small).serialized.utf8)))
        let fromText = Self.accepted(variantsOf: Array(Self.small.utf8)) {
            try ProtobufSchema(String(decoding: $0, as: UTF8.self), isNew: false)
        }
        let fromDescriptor = Self.accepted(variantsOf: descriptor) { try ProtobufSchema(base64($0), isNew: false) }
        for schema in fromText + fromDescriptor {
            for normalized in [false, true] {
                let printed = schema.text(normalized: normalized)
                #expect(try ProtobufSchema(printed, isNew: false).text(normalized: normalized) == printed)
            }
        }
    }

    @Test("A damaged record is refused or gives JSON")
    func aDamagedRecordIsRefusedOrGivesJSON() throws {
        let schema = try ProtobufSchema(Samples.proto3)
        let texts = Self.accepted(variantsOf: try schema.payload(Self.record)) { try schema.json($0) }
        for json in texts { _ = try ExactJSON(Array(json.utf8), else: .invalidData) }
        let payloads = Self.accepted(variantsOf: Array(Self.record.utf8)) {
            try schema.payload(String(decoding: $0, as: UTF8.self))
        }
        for payload in payloads { _ = try schema.json(payload) }
    }

    @Test("Empty lists count toward the size of the JSON")
    func emptyListsCountTowardTheSize() throws {
        let name = String(repeating: "n", count: 100_000)
        let schema = try ProtobufSchema(proto3: "message A { repeated A r = 1 [json_name = '\(name)']; }")
        #expect(
            failure { try schema.json((0..<100).flatMap { _ in hex("0a 00") }, style: .complete) }?.code == .tooLarge)
    }

    @Test("The values that a search compares share the limit on the size of the JSON")
    func comparedValuesShareTheLimit() throws {
        let name = String(repeating: "N", count: 1000)
        let schema = try ProtobufSchema(proto3: "message A { repeated E e = 1; } enum E { \(name) = 0; }")
        let payload = ByteSlice(hex("0a 90 4e") + [UInt8](repeating: 0, count: 10_000))
        let condition = try FieldCondition("e == null")
        #expect(failure { try schema.holds(condition, in: payload, as: .first) }?.code == .tooLarge)
    }

    @Test("Unset fields that are not shown do not count as values")
    func hiddenFieldsDoNotCount() throws {
        let fields = (1...500).map { "B f\($0) = \($0);" }.joined()
        let schema = try ProtobufSchema(proto3: "message A { repeated B b = 1; } message B { \(fields) }")
        let payload = (0..<2001).flatMap { _ in hex("0a 00") }
        #expect(try schema.json(payload, style: .complete) == schema.json(payload))
    }

    @Test("Types that double at each level have a bounded table and example")
    func typesThatDouble() throws {
        let messages = (0..<40).map { "message M\($0) { M\($0 + 1) a = 1; M\($0 + 1) b = 2; }" }
        let schema = try ProtobufSchema(proto3: messages.joined() + "message M40 {}")
        #expect(schema.fields(of: .first).count == SchemaLimits.fieldsMax)
        #expect(try schema.encode(schema.example(of: .first), as: .first).count < 16 << 10)
    }
}
