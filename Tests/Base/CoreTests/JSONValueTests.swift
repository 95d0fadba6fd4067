import Core
import Testing

struct JSONValueTests {
    @Test("JSON keeps the order of keys and escapes special characters")
    func json() {
        let value = JSONValue.object([
            "b": .array([.integer(1), .null, .double(0.5), .double(.nan)]), "a": .string("\"\\\n\u{1}é"),
            "empty": .array([]), "c": .object(["d": .boolean(true)]),
        ])
        #expect(value.text == #"{"b":[1,null,0.5,null],"a":"\"\\\n\u0001é","empty":[],"c":{"d":true}}"#)
        #expect(
            value.indentedText == #"""
                {
                  "b": [
                    1,
                    null,
                    0.5,
                    null
                  ],
                  "a": "\"\\\n\u0001é",
                  "empty": [],
                  "c": {
                    "d": true
                  }
                }
                """#)
    }

    @Test(
        "JSON is parsed strictly",
        arguments: [
            ("{}", true), (#"{"a":[1,-2.5e3,true,false,null,"x\u00e9\ud83d\ude00\n"]} "#, true), ("", false),
            ("{", false), (#"{"a":1,}"#, false), (#"{"a":1,"a":2}"#, false), ("[1 2]", false), ("+1", false),
            (#""\ud83d""#, false), ("\"\n\"", false), ("{} x", false), ("nul", false), ("1e999", false),
            (String(repeating: "[", count: 100_000), false),
        ])
    func json(text: String, isValid: Bool) {
        #expect((JSONValue(Array(text.utf8)) != nil) == isValid)
    }

    private struct Refusal: JSONFailure {
        init(fault: JSONFault) {}

        func inside(element index: Int) -> Refusal { self }

        func inside(member name: String) -> Refusal { self }
    }

    private static func nested(_ depth: Int, around text: String) -> String {
        String(repeating: "[", count: depth) + text + String(repeating: "]", count: depth)
    }

    /// A text, and whether it is accepted as a document and by the strict dialect.
    private static let differences: [(String, [Bool])] = [
        ("[01]", [true, false]), ("[1.]", [true, false]), ("[1-2]", [false, false]),
        (#"{"\u00e9":1,"e\u0301":2}"#, [false, true]), (Self.nested(16, around: ""), [true, true]),
        (Self.nested(16, around: "1"), [false, true]), (Self.nested(64, around: "1"), [false, true]),
        (Self.nested(65, around: ""), [false, false]),
    ]

    @Test("each dialect has its own numbers, names and depth", arguments: Self.differences)
    func dialects(text: String, accepted: [Bool]) {
        var strict = JSONReader<Refusal>(Array(text.utf8))
        let values = [JSONValue(Array(text.utf8)), try? strict.value()]
        #expect(values.map { $0 != nil } == accepted)
    }

    @Test("Parsing the text of a value returns the same value")
    func roundTrip() {
        let value = JSONValue.object([
            "z": .array([.integer(.max), .integer(-1), .double(0.25), .null]), "a": .string("\"\\\n\u{1}é😀"),
            "o": .object(["b": .boolean(false)]),
        ])
        #expect(JSONValue(Array(value.text.utf8)) == value)
        #expect(JSONValue(Array(value.indentedText.utf8)) == value)
        #expect(value["z"]?.array?.compactMap(\.number) == [Double(Int64.max), -1, 0.25])
        #expect(value["o"]?["b"] == .boolean(false) && value["x"] == nil)
    }
}
