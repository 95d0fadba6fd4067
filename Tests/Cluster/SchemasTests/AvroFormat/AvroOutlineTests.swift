import Testing

@testable import Schemas

@Suite struct AvroOutlineTests {
    private static let change = record(
        "Change", "after:['null',\(record("shop.Row", "shop:'int'", "email:['null','string']"))],'default':null",
        "source:['null',\(record("a.b.Source", "tags:['null',\(map("'string'"))],'doc':'Labels'"))]")

    @Test("Lists fields, parents first")
    func fields() throws {
        let expected = [
            SchemaField(path: ["after"], type: "null or shop.Row", defaultValue: ExactJSON.null),
            SchemaField(path: ["after", "shop"], type: "int"),
            SchemaField(path: ["after", "email"], type: "null or string"),
            SchemaField(path: ["source"], type: "null or a.b.Source"),
            SchemaField(path: ["source", "tags"], type: "null or map<string>", doc: "Labels"),
        ]
        #expect(try schema(Self.change).fields(of: .first) == expected)
        #expect(try schema(linkedList).fields(of: .first).map(\.path) == [["v"], ["next"]])
    }

    @Test(
        "A path may name the branches of unions",
        arguments: [
            ("after.email", "after.email"), ("after.Row.email.string", "after.email"), ("after.shop", "after.shop"),
            ("after.'shop.Row'.email", "after.email"), ("after.shop.Row.email", "after.email"),
            ("source.a.b.Source.tags.map.key", "source.tags.key"),
        ])
    func paths(spelled: String, readable: String) throws {
        let parsed = try schema(Self.change)
        let path = try FieldTest(json("\(spelled) != null")).path
        #expect(parsed.hasField(at: path))
        #expect(!parsed.hasField(at: path + ["long"]))
        #expect(parsed.readablePath(path, in: .first).joined(separator: ".") == readable)
        #expect(try parsed.finds("\(spelled) != null", in: parsed.encode(parsed.example(of: .first), as: .first)))
    }

    @Test("An example is a value of its schema", arguments: [order, linkedList, array(fixed("F", 2_000_000_000))])
    func example(text: String) throws {
        let parsed = try schema(text)
        let example = parsed.example(of: .first)
        #expect(try parsed.decoded(parsed.encode(example, as: .first)) == example.compact)
    }

    @Test("A schema that doubles at each level has a bounded outline")
    func bounded() throws {
        let text = (1...40).reduce(record("R0")) { record("R\($1)", "a:\($0)", "b:'R\($1 - 1)'") }
        #expect(try schema(text).fields(of: .first).count == SchemaLimits.fieldsMax)
        #expect(try schema(text).example(of: .first) == .null)
    }
}
