import Core
import Schemas
import Testing

@Suite struct ExactJSONTests {
    @Test("Digits and the order of members stay, and space goes")
    func exact() throws {
        let value = try ExactJSON(
            Array(#"{ "b": [1.10, 123456789012345678901234567890], "a": "é" }"#.utf8), else: .invalidData)
        #expect(value.compact == #"{"b":[1.10,123456789012345678901234567890],"a":"é"}"#)
        #expect(value.sorted.members?.map(\.name.text) == ["a", "b"])
        #expect(value["a"] != .text("e\u{301}"))
    }

    @Test("A repeated member is invalid, and deep nesting too large")
    func refusals() {
        #expect(throws: SchemaError(.invalidSchema, "")) {
            try ExactJSON(Array(#"{"a":1,"a":1}"#.utf8), else: .invalidSchema)
        }
        #expect(throws: SchemaError(.tooLarge, "")) {
            try ExactJSON(Array(repeating: 0x5B, count: 100_000), else: .invalidSchema)
        }
    }
}

@Suite struct FieldTestTests {
    private let record = #"""
        {"customer": {"id": 42, "name": "Zo\u00eb", "big": "9007199254740993", "note": null},
         "items": [{"price": 1.5}, {"price": 20}], "a b": true}
        """#

    @Test(
        "A condition holds for the value at its path",
        arguments: [
            ("customer.id == 42", true), ("customer.id==42.0", true), ("customer.id == \"42\"", false),
            ("customer.id != 42", false), ("customer.name == \"Zoë\"", true), ("customer.name contains \"oë\"", true),
            ("customer.name < \"a\"", true), ("customer.big == 9007199254740993", true),
            ("customer.big == 9007199254740992", false), ("customer.note == null", true), ("customer != null", true),
            ("items.price >= 20", true), ("items.price < 1.5", false), ("\"a b\" == true", true),
            ("missing != 1", false),
            ("id == 42", false), (". != 1", true),
        ])
    func holds(expression: String, expected: Bool) throws {
        #expect(try FieldTest(expression).holds(inJSON: Array(self.record.utf8)) == expected)
    }

    @Test("Text that is not JSON fulfils nothing")
    func notJSON() throws { #expect(try !FieldTest("a == 1").holds(inJSON: Array(#"{"a": 1} x"#.utf8))) }

    @Test(
        "What is not a condition is refused",
        arguments: ["", "a", "a = 1", "a == Ann", "a. == 1", "a < null", "a contains 1", "\"a == 1"])
    func invalid(expression: String) { #expect(throws: SchemaError.self) { try FieldTest(expression) } }
}
