import Schemas
import Testing

@Suite struct AvroSchemaTests {
    @Test(
        "Prints as Java does",
        arguments: [
            ("{ 'type': 'string' }", "'string'"),
            ("{'type':'int','doc':'dropped'}", "'int'"),
            (
                "{'scale':2,'type':'bytes','logicalType':'decimal'}",
                "{'type':'bytes','scale':2,'logicalType':'decimal'}"
            ),
            ("{'default':[],'items':{'type':'int'},'type':'array'}", "{'type':'array','items':'int','default':[]}"),
            ("[]", "[]"),
            (
                "{'aliases':['a.G','b.H','G'],'x':1,'size':2,'doc':'d','name':'a.F','namespace':'no','type':'fixed'}",
                "{'type':'fixed','name':'F','namespace':'a','doc':'d','size':2,'x':1,'aliases':['G','b.H']}"
            ),
            (
                "{'default':'A','symbols':['A'],'name':'E','type':'enum'}",
                "{'type':'enum','name':'E','symbols':['A'],'default':'A'}"
            ),
            (
                "{'fields':[{'x':1,'aliases':['g'],'order':'ignore','default':null,'doc':'d','type':'null','name':'f'}],"
                    + "'name':'R','type':'error'}",
                "{'type':'error','name':'R','fields':[{'name':'f','type':'null','doc':'d','default':null,"
                    + "'order':'ignore','aliases':['g'],'x':1}]}"
            ),
            (record("R", "f:'float','default':'1.5','order':'ascending'"), record("R", "f:'float','default':1.5")),
            (
                #"{'type':'int','x':[1e3,1.50,12345678.9,-0.00012,1e22,12345678901234567890,'\u0009\u001f\/']}"#,
                #"{'type':'int','x':[1000.0,1.5,1.23456789E7,-1.2E-4,1.0E22,12345678901234567890,'\t\u001F/']}"#
            ),
            (linkedList, linkedList),
        ])
    func printsAsJavaDoes(text: String, printed: String) throws {
        #expect(try schema(text).text(normalized: false) == json(printed))
        #expect(try schema(printed).text(normalized: false) == json(printed))
    }

    @Test("Keeps the meaning of namespaces")
    func keepsTheMeaningOfNamespaces() throws {
        let parsed = try schema(
            record("a.R", "f:\(fixed("F", 1))", "g:\(fixed(".F", 2))", "h:\(fixed("b.F", 3))", "i:['a.F','.F','b.F']"))
        let plain = json(
            """
            {'type':'record','name':'R','namespace':'a','fields':[{'name':'f','type':\(fixed("F", 1))},\
            {'name':'g','type':{'type':'fixed','name':'F','namespace':'','size':2}},\
            {'name':'h','type':{'type':'fixed','name':'F','namespace':'b','size':3}},\
            {'name':'i','type':['F','.F','b.F']}]}
            """)
        let normalized = record(
            "a.R", "f:\(fixed("a.F", 1))", "g:{'type':'fixed','name':'F','namespace':'','size':2}",
            "h:\(fixed("b.F", 3))", "i:['a.F','.F','b.F']")
        #expect(parsed.text(normalized: false) == plain)
        #expect(parsed.text(normalized: true) == json(normalized))
        #expect(try schema(normalized).text(normalized: false) == plain)
        #expect(parsed.recordName(of: .first) == "a.R")
        #expect(try schema("'int'").recordName(of: .first) == nil)
    }

    @Test("Skips comments and a byte order mark, and names the line of a fault", arguments: ["\n", "\r\n", "\r"])
    func readsFilesAsTheyAreSaved(lineEnd: String) throws {
        func file(_ field: String) -> String {
            ["\u{FEFF}/*/ © 'Licence", "**/{'type':'record','name':'R', // it's", "'fields':[", field, "]} // end"]
                .joined(separator: lineEnd)
        }
        let printed = try schema(file(#"{'name':'a','type':'int','doc':'\'// /*'}"#)).text(normalized: false)
        #expect(printed == json(record("R", #"a:'int','doc':'\'// /*'"#)))
        let faults = [
            ("{'name':'a','type':['null','X']}", "line 4, at a: the type 'X' is not defined"),
            (
                "{'name':'a','type':'int','default':null}",
                "line 4, at a: invalid default in record 'R': expected int, not null"
            ),
            ("{'name':'a','name':'b'}", "line 4: the member 'name' occurs twice"), ("/* open", "line 4: invalid JSON"),
        ]
        for (field, message) in faults {
            let error = #expect(throws: invalidSchema) { try schema(file(field)) }
            #expect(error?.message == message)
        }
    }

    @Test("Normalizing sorts properties")
    func normalizingSortsProperties() throws {
        let text = try schema("{'type':'int','b':{'y':1,'x':2},'a':0}").text(normalized: true)
        #expect(text == json("{'type':'int','a':0,'b':{'x':2,'y':1}}"))
    }

    @Test(
        "Refuses an invalid schema",
        arguments: [
            "", "7", "{}", "'Missing'", "'record'", "{'type':{'type':'int'}}", "{'type':'array'}", "{'type':'map'}",
            "{'type':'union'}", "['int','int']", "['int',{'type':'int','logicalType':'date'}]", "[['int']]",
            "[\(array("'int'")),\(array("'long'"))]", "[\(fixed("F", 1)),'F']", "['F',\(fixed("F", 1))]",
            fixed("F", -1), fixed("int", 1), "{'type':'fixed','size':1}", "{'type':'record','name':'R'}",
            record("R", "a:'int'", "a:'long'"), record("R", "a:\(fixed("R", 1))"), record("R", "a:'int','order':'up'"),
            record("R", "a:\(fixed("F", 1))", "b:\(fixed("F", 1))"), record("R", "a:'int','aliases':'b'"),
            record("a.R", "a:\(fixed("b.F", 1))", "b:'F'"), enumeration("['A','A']"), enumeration("[1]"),
        ])
    func refusesAnInvalidSchema(text: String) {
        #expect(throws: invalidSchema) { try schema(text, isNew: false) }
    }

    @Test(
        "Checks names and defaults only in new schemas",
        arguments: [
            fixed("1F", 1), fixed("a..F", 1), fixed("é", 1), record("R", "a-b:'int'"), enumeration("['A B']"),
            enumeration("['A'],'default':'B'"), record("R", "a:'int','default':null"),
            record("R", "a:'int','default':2147483648"), record("R", "a:['null','int'],'default':{'int':1}"),
            record("R", "a:\(fixed("F", 2)),'default':'x'"), record("R", "a:\(record("S", "b:'int'")),'default':{}"),
        ])
    func checksNamesAndDefaultsOnlyInNewSchemas(text: String) throws {
        #expect(throws: invalidSchema) { try schema(text) }
        _ = try schema(text, isNew: false)
    }

    @Test("Imports supply types transitively and in diamonds")
    func importsSupplyTypesTransitivelyAndInDiamonds() throws {
        let base = record("B", "v:\(array("['null','B']"))")
        let left = try schema(record("L", "b:'B'"), imports: [schema(base)])
        let right = try schema(record("R", "b:\(map("'B'"))"), imports: [schema(base)])
        let text = record("T", "r:'R'", "l:'L'", "b:'B'")
        let top = try schema(text, imports: [left, right])
        let inlined = record("T", "r:\(record("R", "b:\(map(base))"))", "l:\(record("L", "b:'B'"))", "b:'B'")
        #expect(top.text(normalized: false) == json(text))
        #expect(top.inlinedText == json(inlined))
        #expect(try top.conflicts(schema(inlined)) == [])
        #expect(throws: invalidSchema) { try schema("'B'", imports: [left, schema(record("B"))]) }
        #expect(throws: invalidSchema) { try schema(base, imports: [left]) }
    }

    @Test("Limits size and depth")
    func limitsSizeAndDepth() throws {
        let deepest = (1..<SchemaLimits.depthMax).reduce("'int'") { inner, level in record("R\(level)", "f:\(inner)") }
        #expect(try schema(deepest).conflicts(schema(deepest)) == [])
        #expect(throws: tooLarge) { try schema(array(deepest)) }
        #expect(throws: tooLarge) { try AvroSchema(String(repeating: " ", count: 1_000_001), imports: [], isNew: true) }
        #expect(throws: tooLarge) { try schema(record("R", "f:'R','default':{}")) }
        let longName = String(repeating: "n", count: 20_000) + ".R"
        #expect(throws: tooLarge) { try schema(record(longName, fields: (0..<500).map { "f\($0):'R'" })) }
    }

    @Test("A long chain of names does not overflow the stack")
    func aLongChainOfNamesDoesNotOverflowTheStack() throws {
        let links = [record("R0")] + (1...1_000).map { record("R\($0)", "f:'R\($0 - 1)'") }
        let chain = try schema("'R1000'", imports: [schema("[\(links.joined(separator: ","))]", isNew: false)])
        #expect(chain.inlinedText.hasPrefix(json("{'type':'record','name':'R1000','fields':[{'name':'f','type':{")))
        #expect(throws: tooLarge) { try chain.conflicts(chain) }
        #expect(throws: tooLarge) { try chain.decoded([]) }
    }
}
