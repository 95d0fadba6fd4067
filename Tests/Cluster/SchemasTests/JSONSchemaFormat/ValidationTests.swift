import Core
import Schemas
import Testing

struct ValidationTests {
    /// A schema, a valid value, an invalid one, and the place and keyword of its violation.
    static let cases: [(String, String, String, String)] = [
        ("{'type':'integer'}", "1.0e999999999", "1e-999999999", "# type"),
        ("{'const':{'a':1,'b':0}}", "{'b':-0,'a':10e-1}", "{'a':1}", "# const"),
        ("{'enum':['\u{E9}']}", "'\u{E9}'", "'e\u{301}'", "# enum"),
        ("{'multipleOf':0.01}", "19.99", "0.001", "# multipleOf"),
        ("{'multipleOf':10000000000000000001}", "70000000000000000007", "1e99", "# multipleOf"),
        ("{V4,'maximum':-1,'exclusiveMaximum':true}", "-1.5", "-1", "# exclusiveMaximum"),
        ("{'maxLength':1}", "'\u{1F600}'", "'e\u{301}'", "# maxLength"),
        ("{'pattern':'\\\\u0041$'}", "'bA'", "'Ab'", "# pattern"),
        ("{'uniqueItems':true}", "[1,true]", "[1,1.0]", "# uniqueItems"),
        ("{'items':[{}],'additionalItems':false}", "[1]", "[1,2]", "#/1 additionalItems"),
        ("{V2019,'contains':{'const':1},'maxContains':1}", "[1,2]", "[1,1]", "# maxContains"),
        ("{V2020,'contains':{'const':1},'unevaluatedItems':false}", "[1]", "[1,2]", "#/1 unevaluatedItems"),
        ("{'properties':{'a/b':{'items':{'minimum':1}}}}", "{'a/b':[1]}", "{'a/b':[1,0]}", "#/a~1b/1 minimum"),
        (
            "{'patternProperties':{'^a':{}},'additionalProperties':false}", "{'ab':1}", "{'b':1}",
            "#/b additionalProperties"
        ),
        ("{'propertyNames':{'maxLength':1}}", "{'a':1}", "{'ab':1}", "#/ab propertyNames"),
        ("{'dependencies':{'a':{'minProperties':2}}}", "{'b':1}", "{'a':1}", "# minProperties"),
        (
            "{V2019,'anyOf':[{},{'properties':{'a':{'const':1}}}],'unevaluatedProperties':false}", "{'a':1}", "{'a':2}",
            "#/a unevaluatedProperties"
        ),
        ("{'oneOf':[{'minimum':1},{'minimum':2}]}", "1", "2", "# oneOf"), ("{'not':{'const':1}}", "2", "1", "# not"),
        ("{'if':{'minimum':1},'then':{'const':2}}", "0", "1", "# const"),
    ]

    @Test("Names the place and the keyword", arguments: cases)
    func namesThePlaceAndTheKeyword(text: String, valid: String, invalid: String, violation: String) throws {
        let parsed = try jsonSchema(text)
        #expect(try parsed.encoded(valid) == jsonText(valid))
        #expect(
            failure { try parsed.encoded(invalid) }?.message == violation.replacing(" ", with: ": the value violates '")
                + "'")
    }

    @Test("Decodes one value without validating")
    func decodesOneValueWithoutValidating() throws {
        let parsed = try jsonSchema("false")
        #expect(try parsed.decoded(jsonText(" { 'a' : [ 1.10 , null ] } ")) == jsonText("{'a':[1.10,null]}"))
        for text in ["", "1 2", "[1,]", "01"] { #expect(failure { try parsed.decoded(text) }?.code == .invalidData) }
    }

    @Test("Limits depth and size")
    func limitsDepthAndSize() throws {
        func nested(_ open: String, _ core: String, _ close: String, _ count: Int) -> String {
            String(repeating: open, count: count) + core + String(repeating: close, count: count)
        }
        let list = try jsonSchema("{'anyOf':[{'items':{'$ref':'#'}}]}")
        #expect(failure { try list.encoded(nested("[", "1", "]", 100)) } == nil)
        #expect(failure { try list.encoded(nested("[", "1", "]", 101)) }?.code == .tooLarge)
        #expect(failure { try list.decoded(nested("[", "1", "]", 101)) }?.code == .tooLarge)
        #expect(failure { try list.decoded(nested(" ", "1", " ", SchemaLimits.outputBytesMax / 2)) }?.code == .tooLarge)
        #expect(failure { try jsonSchema(nested("{'not':", "{}", "}", 101)) }?.code == .tooLarge)
        #expect(failure { try jsonSchema("{'minimum':1e9999999999999999999}") }?.code == .tooLarge)
        let wrapped = try jsonSchema(nested("{'allOf':[", "{'items':{'$ref':'#'}}", "]}", 50))
        #expect(failure { try wrapped.encoded(nested("[", "1", "]", 100)) }?.code == .tooLarge)
        let other = try jsonSchema(nested("{'items':", "{'$ref':'#'}", "}", 99))
        #expect(failure { try wrapped.conflicts(reading: other) }?.code == .tooLarge)
    }

    @Test("Charges a pattern before it runs")
    func chargesAPatternBeforeItRuns() throws {
        let text = ExactJSON.text(String(repeating: "a", count: 200_000))
        #expect(failure { try jsonSchema("{'pattern':'(a{100}){10}b'}").encode(text, as: .first) }?.code == .tooLarge)
    }

    @Test("Mutated schemas keep their promises")
    func mutatedSchemasKeepTheirPromises() throws {
        var random = SeededRandom(seed: 14)
        let values = try Self.cases.flatMap { [$0.1, $0.2] }.map {
            try ExactJSON(Array(jsonText($0).utf8), else: .invalidData)
        }
        var comparedCount = 0
        for text in Self.cases.map({ jsonText($0.0) }) + JSONSchemaCompatibilityTests.loosenings.map({ jsonText($0.1) })
        {
            let writer = try JSONSchema(text, imports: [], isNew: true)
            let written = values.filter { value in failure { try writer.encode(value, as: .first) } == nil }
            for _ in 0..<6 {
                var bytes = Array(text.utf8)
                bytes[Int.random(in: bytes.indices, using: &random)] = try #require(
                    "0129e-.a#/{[\"".utf8.randomElement(using: &random))
                guard let reader = try? JSONSchema(String(decoding: bytes, as: UTF8.self), imports: [], isNew: false)
                else { continue }
                let again = try JSONSchema(reader.text(normalized: true), imports: [], isNew: false)
                #expect(try again.conflicts(reading: reader) == [])
                // Confluent's rules let the branches of a `oneOf` widen until they overlap.
                guard try reader.conflicts(reading: writer).isEmpty, !text.contains("oneOf") else { continue }
                comparedCount += 1
                for value in written { #expect(failure { try reader.encode(value, as: .first) }?.code != .invalidData) }
            }
        }
        #expect(comparedCount > 30)
    }
}
