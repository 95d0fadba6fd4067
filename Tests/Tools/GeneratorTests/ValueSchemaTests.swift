import Generator
import Testing

struct ValueSchemaTests {
    private func schema(_ fields: String, kind: String = "part") throws -> ValueSchema {
        try ValueSchema("\(kind) Thing version 1 {\n\(fields)\n}")
    }

    @Test("A codec has the version and the tags of its type") func source() throws {
        let source = try self.schema("a: Int = 7 tag 0").source
        #expect(source.contains("layoutVersion: Int8 { 1 }"))
        #expect(source.contains(#"self.a = try reader.tagged("Thing.0", or: 7 as Int)"#))
        #expect(source.contains(#"writer.put(self.a as Int, tagged: "Thing.0")"#))
    }

    @Test(
        "A promised layout only grows by fields that may be absent",
        arguments: [
            ("part", "a: Int\nb: Int? tag 0", true), ("part", "a: Int\nb: Int?", false), ("part", "a: Bool", false),
            ("json", "a: Int\nb: Int = 0", true), ("json", "a: Int\nb: Int", false), ("json", "a: Int key b", false),
        ])
    func evolution(kind: String, fields: String, isAllowed: Bool) throws {
        let promised = try self.schema("a: Int", kind: kind)
        #expect(try self.schema(fields, kind: kind).problems(since: promised).isEmpty == isAllowed)
    }

    @Test("Only an enumeration that refuses unknown codes gains a case", arguments: ["case", "default"])
    func newCase(keyword: String) throws {
        let start = "part Thing version 0 by Int {\n\(keyword) 0 old\n"
        let problems = try ValueSchema(start + "case 1 new\n}").problems(since: ValueSchema(start + "}"))
        #expect(problems.isEmpty == (keyword == "case"))
    }

    @Test("No field takes the JSON member of the version") func reservedMember() {
        #expect(throws: SchemaError.self) { try self.schema("layout: Int?", kind: "json") }
    }

    @Test("Invalid fields are refused", arguments: ["a Int", "a: Int tag 0", "a: Int? tag 0\nb: Int? tag 0"])
    func invalid(fields: String) {
        #expect(throws: SchemaError.self) { try self.schema(fields) }
    }
}
