import Schemas
import Testing

@Suite struct AvroCompatibilityTests {
    @Test("Primitives read what can be promoted")
    func primitivesReadWhatCanBePromoted() throws {
        let names = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
        let promoted = [
            "long": ["int"], "float": ["int", "long"], "double": ["int", "long", "float"], "bytes": ["string"],
            "string": ["bytes"],
        ]
        for reader in names {
            let readable = try names.filter { try schema("'\(reader)'").conflicts(schema("'\($0)'")).isEmpty }
            #expect(Set(readable) == Set(promoted[reader, default: []] + [reader]))
        }
    }

    @Test(
        "Follows the rules of resolution",
        arguments: [
            (array("'long'"), array("'int'"), true),
            (map("'int'"), map("'long'"), false),
            (map("'int'"), array("'int'"), false),
            (fixed("a.F", 1), fixed("b.F", 1), true),
            (fixed("F", 1), fixed("F", 2), false),
            (fixed("F", 1), fixed("G", 1), false),
            ("['null',{'type':'fixed','name':'a.F','size':1,'aliases':['G']}]", fixed("a.G", 1), true),
            (fixed("G", 1), "{'type':'fixed','name':'F','size':1,'aliases':['G']}", false),
            (enumeration("['B','A']"), enumeration("['A']"), true),
            (enumeration("['A']"), enumeration("['A','B']"), false),
            (enumeration("['A'],'default':'A'"), enumeration("['A','B']"), true),
            (record("R"), record("R", "a:'int'"), true),
            (record("R", "a:['null','int']"), record("R"), false),
            (record("R", "a:['null','int'],'default':null"), record("R"), true),
            (record("R", "a:['null','int'],'default':1"), record("R"), true),
            (record("R", "a:'int','aliases':['b']"), record("R", "b:'int'"), true),
            (record("R", "a:'int','default':1"), record("R", "a:'string'"), false),
            ("['null','long']", "'int'", true),
            ("'long'", "['int','long']", true),
            ("'long'", "['int','null']", false),
            ("'int'", "[]", true),
            ("[]", "'int'", false),
            ("[\(fixed("a.F", 1)),\(fixed("b.F", 2))]", fixed("a.F", 2), true),
            ("{'type':'int','logicalType':'date'}", "'int'", true),
            (record("L", "v:'long'", "next:['null','L']"), linkedList, true),
            (linkedList, record("L", "next:['null','L']", "v:'long'"), false),
        ])
    func followsTheRulesOfResolution(reader: String, writer: String, reads: Bool) throws {
        #expect(try schema(reader).conflicts(schema(writer)).isEmpty == reads)
    }

    @Test("Forgets a result that rested on a failed pair")
    func forgetsAResultThatRestedOnAFailedPair() throws {
        // B seems readable while a.A is being tried. Then a.A fails, and the other branch saves the first field.
        let inner = record("B", "a:['null','a.A']")
        let reader = record("R", "x:[\(record("a.A", "b:\(inner)", "v:'int'")),\(record("b.A"))]", "y:'a.B'")
        let writer = record("R", "x:\(record("a.A", "b:\(inner)", "v:'string'"))", "y:'a.B'")
        let expected = ["at y.a.v: the reader's int cannot read the writer's string"]
        #expect(try schema(reader).conflicts(schema(writer)) == expected)
    }

    @Test("Each reason has its path")
    func eachReasonHasItsPath() throws {
        let reader = record("R", "a:\(array(record("S", "b:['null','int']")))", "c:'int'")
        let writer = record("R", "a:\(array(record("S", "b:'string'")))")
        #expect(
            try schema(reader).conflicts(schema(writer)) == [
                "at a[].b: the reader's union has no branch for the writer's string",
                "at c: the reader's field has no default, and the writer lacks it",
            ])
        let wide = try schema(record("R", fields: (0..<50).map { "f\($0):'int'" }))
        #expect(try wide.conflicts(schema(record("R"))).count == SchemaLimits.conflictsMax)
    }

    @Test("Large unions take few steps and an empty budget is an error")
    func largeUnionsTakeFewStepsAndAnEmptyBudgetIsAnError() throws {
        let union = try schema("[\((0..<500).map { fixed("n\($0).F", $0) }.joined(separator: ","))]")
        var budget = Budget.steps
        try budget.spend(SchemaLimits.stepsMax - 2_000)
        #expect(try union.conflicts(reading: union, &budget) == [])
        #expect(throws: tooLarge) { try union.conflicts(reading: union, &budget) }
    }
}
