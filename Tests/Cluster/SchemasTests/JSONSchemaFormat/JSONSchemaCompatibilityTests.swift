import Schemas
import Testing

struct JSONSchemaCompatibilityTests {
    /// The first schema reads the second, but not the reverse.
    static let loosenings: [(String, String)] = [
        ("{'title':'a'}", "{'type':'string'}"), ("{'type':'null'}", "false"),
        ("{'type':'number'}", "{'type':'integer'}"),
        ("{'maximum':9007199254740993}", "{'maximum':9007199254740992}"), ("{'minimum':1}", "{'exclusiveMinimum':1.0}"),
        ("{'multipleOf':0.1}", "{'multipleOf':3e999999999}"), ("{'minLength':1}", "{'minLength':2}"),
        ("{'enum':[1,2]}", "{'enum':[1.0]}"), ("{'maxLength':1}", "{'maxLength':1,'pattern':'a'}"),
        ("{'required':['a']}", "{'required':['a','b']}"),
        ("{'dependencies':{'a':['b']}}", "{'dependencies':{'a':['b','c']}}"),
        ("{'type':'object'}", "{'type':'object','properties':{'a':{'type':'null'}}}"),
        ("{'properties':{'a':{}},'additionalProperties':false}", "{'additionalProperties':false}"),
        (
            "{'additionalProperties':{'type':'number'}}",
            "{'properties':{'a':{'type':'integer'}},'additionalProperties':false}"
        ),
        ("{'properties':{'ab':{'type':'number'}}}", "{'patternProperties':{'^a':{'type':'integer'}}}"),
        ("{'items':[{},{}],'additionalItems':false}", "{'items':[{}],'additionalItems':false}"),
        ("{'items':{'type':'number'}}", "{V2020,'prefixItems':[{'type':'integer'}],'unevaluatedItems':false}"),
        (
            "{V2019,'allOf':[{'properties':{'a':{}}}],'properties':{'b':{}},'unevaluatedProperties':false}",
            "{V2019,'allOf':[{'properties':{'a':{}}}],'unevaluatedProperties':false}"
        ),
        ("{'type':['null','string']}", "{'type':'string'}"),
        ("{'oneOf':[{'type':'null'},{'type':'string'}]}", "{'type':'string'}"),
        ("{'anyOf':[{'minimum':1},{'maximum':2}]}", "{'oneOf':[{'maximum':2},{'minimum':1}]}"),
        (
            "{'anyOf':[{'type':'number'},{'type':'integer'}]}",
            "{'anyOf':[{'type':'integer'},{'type':'number','minimum':0}]}"
        ),
        ("{'minimum':1}", "{'allOf':[{'maximum':2},{'minimum':1}]}"),
        ("{'not':{'type':'integer'}}", "{'not':{'type':'number'}}"),
        ("{'maxItems':1,'contains':{'const':1}}", "{'maxItems':0,'contains':{'const':1,'title':'a'}}"),
        ("{V2019,'contains':{'const':1},'minContains':3}", "{V2019,'contains':{'const':1},'minContains':4}"),
        ("{V2020,'contains':{'const':1}}", "{V2020,'contains':{'const':1},'maxContains':4}"),
        ("{'items':{'$ref':'#'},'maxItems':2}", "{'items':{'$ref':'#'},'maxItems':1}"),
    ]

    @Test("The reader may only loosen", arguments: loosenings)
    func theReaderMayOnlyLoosen(loose: String, tight: String) throws {
        #expect(try jsonSchema(loose).conflicts(reading: jsonSchema(tight)) == [])
        #expect(try !jsonSchema(tight).conflicts(reading: jsonSchema(loose)).isEmpty)
    }

    @Test(
        "Refuses a change both ways",
        arguments: [
            ("{'const':1}", "{'const':2}"), ("{'pattern':'a'}", "{'pattern':'b'}"),
            ("{'contains':{'minimum':1}}", "{'contains':{'minimum':2}}"),
            (
                "{'if':{'$ref':'#/x'},'then':false,'x':{'const':1}}",
                "{'if':{'$ref':'#/x'},'then':false,'x':{'const':2}}"
            ),
        ])
    func refusesAChangeBothWays(first: String, second: String) throws {
        #expect(try !jsonSchema(first).conflicts(reading: jsonSchema(second)).isEmpty)
        #expect(try !jsonSchema(second).conflicts(reading: jsonSchema(first)).isEmpty)
    }

    @Test("A repeated branch counts once", arguments: ["allOf", "anyOf"])
    func aRepeatedBranchCountsOnce(keyword: String) throws {
        let once = try jsonSchema("{'\(keyword)':[{'minimum':1},{'maximum':5}]}")
        let twice = try jsonSchema("{'\(keyword)':[{'minimum':1},{'minimum':1},{'maximum':5}]}")
        #expect(try once.conflicts(reading: twice) == [])
        #expect(try twice.conflicts(reading: once) == [])
    }

    @Test("A property with a default may become required")
    func aPropertyWithADefaultMayBecomeRequired() throws {
        let reader = try jsonSchema("{'properties':{'a':{'default':null}},'required':['a','b'],'format':'x'}")
        #expect(
            try reader.conflicts(reading: jsonSchema("{}")) == [
                "#/required: the reader requires 'b' without a default, but the writer does not"
            ])
    }

    @Test("Forgets a result that rested on a failed pair")
    func forgetsAResultThatRestedOnAFailedPair() throws {
        let shared = "'a':{'properties':{'p':{'$ref':'#/b'},'q':{'maximum':MAX}}},'b':{'items':{'$ref':'#/a'}}"
        let narrow = shared.replacing("MAX", with: "1")
        let reader = "{'properties':{'x':{'anyOf':[{'$ref':'#/a'},{}]},'y':{'$ref':'#/b'}},\(narrow)}"
        let writer = "{'properties':{'x':{'$ref':'#/a'},'y':{'$ref':'#/b'}},\(shared.replacing("MAX", with: "2"))}"
        #expect(
            try jsonSchema(reader).conflicts(reading: jsonSchema(writer)) == [
                "#/properties/y/items/properties/q/maximum: the reader allows less than the writer"
            ])
    }

    @Test("Limits reasons and steps")
    func limitsReasonsAndSteps() throws {
        let reader = try jsonSchema("{'properties':{\((0..<30).map { "'p\($0)':false" }.joined(separator: ","))}}")
        let writer = try jsonSchema("{}")
        #expect(try reader.conflicts(reading: writer).count == SchemaLimits.conflictsMax)
        var budget = Budget.steps
        try budget.spend(SchemaLimits.stepsMax - 10)
        #expect(failure { try reader.conflicts(reading: writer, &budget) }?.code == .tooLarge)
    }
}
