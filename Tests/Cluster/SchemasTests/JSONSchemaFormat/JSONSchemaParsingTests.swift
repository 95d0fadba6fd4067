import Schemas
import Testing

struct JSONSchemaParsingTests {
    @Test(
        "Refuses a wrong keyword only in a new schema",
        arguments: [
            "{'type':'text'}", "{'type':[]}", "{'minimum':'1'}", "{'minLength':-1}", "{'maxItems':1.5}",
            "{'multipleOf':0}",
            "{'required':[1]}", "{'properties':{'a':1}}", "{'anyOf':[]}", "{'enum':1}", "{'title':1}", "{'$ref':1}",
            "{'exclusiveMinimum':true}", "{V4,'exclusiveMinimum':1}", "{V4,'not':true}", "{V2020,'items':[{}]}",
            "{'definitions':{'a':{'pattern':1}}}",
        ])
    func refusesAWrongKeywordOnlyInANewSchema(text: String) {
        #expect(failure { try jsonSchema(text) }?.code == .invalidSchema)
        #expect(failure { try jsonSchema(text, isNew: false) } == nil)
    }

    @Test(
        "Refuses what cannot be used",
        arguments: [
            "", "1", "[]", "{'a':1,'a':2}", "{'$ref':'#/missing'}", "{'$ref':'#missing'}", "{'$ref':'other.json'}",
            "{'$ref':'https://example.invalid/a.json'}", "{'title':'a','$ref':'#/title'}",
        ])
    func refusesWhatCannotBeUsed(text: String) {
        #expect(failure { try jsonSchema(text, isNew: false) }?.code == .invalidSchema)
    }

    @Test("A refusal names its line")
    func aRefusalNamesItsLine() {
        #expect(
            failure { try jsonSchema("\u{FEFF}{\r\n'title':1}") }?.message == "line 2, at #/title: expected a string")
        #expect(failure { try jsonSchema("{\n\n// no\n}") }?.message == "line 3: invalid JSON")
    }

    @Test(
        "Knows the meta-schemas",
        arguments: [
            "draft-04/schema#", "draft-06/schema", "draft-07/schema#", "draft/2019-09/schema", "draft/2020-12/schema",
            "draft/2020-12/meta/validation", "draft-07/schema#/definitions/schemaArray/items",
        ], ["http", "https"])
    func knowsTheMetaSchemas(name: String, scheme: String) throws {
        let text = "{'$ref':'\(scheme)://json-schema.org/\(name)'}"
        let parsed = try jsonSchema(text)
        #expect(failure { try parsed.encoded("{'type':['null'],'properties':{'a':{'minLength':1}}}") } == nil)
        for value in ["1", "{'type':'text'}", "{'minLength':-1}"] {
            #expect(failure { try parsed.encoded(value) }?.code == .invalidData)
        }
        #expect(try parsed.conflicts(reading: jsonSchema(text)) == [])
    }

    @Test("Prints without space and keeps digits")
    func printsWithoutSpaceAndKeepsDigits() throws {
        let parsed = try jsonSchema("{ 'title': 'T', 'const': {'b': 1.0, 'a': 1e3} }")
        #expect(parsed.text(normalized: false) == jsonText("{'title':'T','const':{'b':1.0,'a':1e3}}"))
        #expect(parsed.text(normalized: true) == jsonText("{'const':{'a':1e3,'b':1.0},'title':'T'}"))
        #expect(parsed.recordName(of: .first) == "T")
    }

    @Test(
        "Follows a reference",
        arguments: [
            "{'$ref':'#/x/a~1b%20~0/0','x':{'a/b ~':[{'type':'null'}]}}",
            "{'$ref':'#n','definitions':{'a':{'$id':'#n','type':'null'}}}",
            "{V2020,'$ref':'#n','$defs':{'a':{'$anchor':'n','type':'null'}}}",
            "{V4,'id':'urn:x/y','$ref':'urn:x/z','definitions':{'a':{'id':'z','type':'null'}}}",
            "{'$ref':'null.json'}", "{'$id':'app://h/a/b.json','$ref':'null.json'}",
            "{'$id':'app://h/a/b.json','$ref':'app://h/a/null.json#'}",
            "{'$id':'app://h/a/b.json','$ref':'../lib.json#/definitions/a'}", "{'$ref':'app://h/lib.json#/unused'}",
        ])
    func followsAReference(text: String) throws {
        let null = try jsonSchema("{'type':'null'}")
        let library = try jsonSchema(
            "{'definitions':{'a':{'$ref':'n'}},'unused':{'$ref':'#/definitions/a'}}", imports: ["n": null])
        let parsed = try jsonSchema(text, imports: ["null.json": null, "app://h/lib.json": library])
        #expect(try parsed.encoded("null") == "null")
        #expect(failure { try parsed.encoded("1") }?.message == "#: the value violates 'type'")
        #expect(try parsed.conflicts(reading: null) == [])
    }

    @Test(
        "Ends a cycle of references",
        arguments: ["{'$ref':'#'}", "{'allOf':[{'$ref':'#'}]}", "{'not':{'$ref':'#'}}", "{'anyOf':[{'$ref':'#'}]}"])
    func endsACycleOfReferences(text: String) throws {
        let cycle = try jsonSchema(text)
        #expect(try cycle.conflicts(reading: jsonSchema(text)) == [])
        #expect(try !cycle.conflicts(reading: jsonSchema("{'type':'null'}")).isEmpty)
        #expect(try !jsonSchema("{'type':'null'}").conflicts(reading: cycle).isEmpty)
        #expect(failure { try cycle.encoded("1") }?.code == .invalidSchema)
    }
}
