import Testing

@testable import Schemas

struct JSONSchemaOutlineTests {
    private static let order = """
        {'type':'object','additionalProperties':false,'patternProperties':{'^x-':{}},'properties':{
        'id':{'type':'integer','default':7,'description':'The key'},
        'items':{'type':'array','items':{'properties':{'day':{'type':'string','format':'date'}}}},
        'parent':{'oneOf':[{'type':'null'},{'$ref':'#'}]}}}
        """

    @Test("Lists the properties in their order")
    func fields() throws {
        let expected = [
            SchemaField(path: ["id"], type: "integer", defaultValue: .number("7"), doc: "The key"),
            SchemaField(path: ["items"], type: "array<object>"),
            SchemaField(path: ["items", "day"], type: "string (date)"),
            SchemaField(path: ["parent"], type: "null or object"),
        ]
        #expect(try jsonSchema(Self.order).fields(of: .first) == expected)
    }

    @Test(
        "Only closed objects and simple values lack a field",
        arguments: [
            ("parent.parent.id", true), ("items.other", true), ("x-a.b", true), ("di", false), ("id.a", false),
            ("parent.di", false), ("items.day.a", false),
        ])
    func hasField(path: String, exists: Bool) throws {
        #expect(try jsonSchema(Self.order).hasField(at: path.split(separator: ".").map { String($0) }) == exists)
    }

    @Test(
        "Finds a valid example",
        arguments: [
            ("{'properties':{'b':{'type':'boolean'},'a':{'enum':['x']},'self':{'$ref':'#'}}}", "{'b':false,'a':'x'}"),
            ("{'type':'string','default':1,'minLength':2}", "'aa'"), (#"{'pattern':'^[A-Z]{2}-\\d+$'}"#, "'AA-0'"),
            ("{'exclusiveMinimum':0,'exclusiveMaximum':1}", "0.5"), ("{'minimum':11,'multipleOf':5}", "15"),
            ("{'items':{'type':'integer'},'minItems':2,'uniqueItems':true}", "[0,1]"),
            ("{'allOf':[{'required':['a']},{'properties':{'a':{'const':1}}}]}", "{'a':1}"),
            ("{'oneOf':[{'type':'null'},{'type':'string','format':'date'}]}", "'1970-01-01'"),
        ])
    func example(text: String, value: String) throws {
        #expect(try jsonSchema(text).example(of: .first).compact == jsonText(value))
    }

    @Test("Gives up on a schema without a value", arguments: ["false", "{'$ref':'#'}", "{'minLength':1e17}"])
    func noExample(text: String) throws { #expect(try jsonSchema(text).example(of: .first) == .null) }
}
