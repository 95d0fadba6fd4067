import Core
import Schemas
import Testing

@Suite struct PayloadTests {
    static let pairs: [(String, String, [UInt8])] = [
        ("'null'", "null", []),
        ("'boolean'", "true", [1]),
        ("'int'", "-65", [0x81, 1]),
        ("'long'", "-9223372036854775808", [255, 255, 255, 255, 255, 255, 255, 255, 255, 1]),
        ("'float'", "0.1", [0xCD, 0xCC, 0xCC, 0x3D]),
        ("'float'", "'-Infinity'", [0, 0, 0x80, 0xFF]),
        ("'double'", "'NaN'", [0, 0, 0, 0, 0, 0, 0xF8, 0x7F]),
        ("'string'", "'é'", [4, 0xC3, 0xA9]),
        ("'bytes'", "'aÿ'", [0x61, 0xFF]),
        ("['bytes']", "{'bytes':'aÿ'}", [0, 4, 0x61, 0xFF]),
        ("['null',\(fixed("a.F", 1))]", #"{'a.F':'\u0000'}"#, [2, 0]),
        (enumeration("['A','B']"), "'B'", [2]),
        (array("'int'"), "[]", [0]),
        (map("'int'"), "{'a':1,'b':2}", [4, 2, 0x61, 2, 2, 0x62, 4, 0]),
        (linkedList, "{'v':1,'next':{'L':{'v':2,'next':null}}}", [2, 2, 4, 0]),
    ]

    @Test("Converts both ways", arguments: Self.pairs)
    func convertsBothWays(type: String, value: String, payload: [UInt8]) throws {
        #expect(try schema(type).decoded(payload) == json(value))
        #expect(try schema(type).encoded(value) == payload)
    }

    @Test("Reads blocks with sizes")
    func readsBlocksWithSizes() throws {
        let type = try schema(record("R", "a:\(array("'int'"))", "b:'int'"))
        let payload: [UInt8] = [3, 4, 2, 4, 2, 6, 0, 8]
        #expect(try type.decoded(payload) == json("{'a':[1,2,3],'b':4}"))
        #expect(try type.finds("a == 2", in: payload) && type.finds("b == 4", in: payload))
    }

    @Test(
        "Finds branches and fills in defaults",
        arguments: [
            (linkedList, "{'next':{'v':2,'next':null},'v':1}", "{'v':1,'next':{'L':{'v':2,'next':null}}}"),
            ("['int','long']", "2147483648", "{'long':2147483648}"),
            ("['float','double']", "0.1", "{'double':0.1}"),
            ("[\(enumeration("['A']")),'string']", "'B'", "{'string':'B'}"),
            ("['int',\(map("'string'"))]", "{'int':'x'}", "{'map':{'int':'x'}}"),
            ("[\(record("A", "a:'int'")),\(record("B", "a:'string'"))]", "{'a':'x'}", "{'B':{'a':'x'}}"),
            (record("R", "a:['null','int'],'default':null", "b:['int'],'default':3"), "{}", "{'a':null,'b':{'int':3}}"),
        ])
    func findsBranchesAndFillsInDefaults(type: String, value: String, standard: String) throws {
        #expect(try schema(type).decoded(schema(type).encoded(value)) == json(standard))
    }

    @Test(
        "Refuses a value without a wrapper that fits two branches, and names their wrappers",
        arguments: [
            (record("Paid", "id:'int'"), record("Refunded", "id:'int'"), "{'id':1}", "Paid", "Refunded"),
            ("'bytes'", "'string'", "'é'", "bytes", "string"),
            ("{'type':'int','logicalType':'date'}", "'long'", "1", "int", "long"),
        ])
    func refusesTwoFits(one: String, other: String, value: String, first: String, second: String) throws {
        let union = try schema("['null',\(one),\(other)]")
        let error = #expect(throws: ambiguous) { try union.encoded(value) }
        #expect(error?.message.hasSuffix(json("write {'\(first)': ...} or {'\(second)': ...}")) == true)
        #expect(try [first, second].map { try union.encoded("{'\($0)':\(value)}")[0] } == [2, 4])
    }

    @Test(
        "An error names its path",
        arguments: [
            (linkedList, "{'v':1,'next':{'v':2,'next':null,'w':3}}", "at next.w: record 'L' has no such field"),
            (linkedList, "{'v':1}", "at next: the field is missing and has no default"),
            (array("'int'"), "[1,1.5]", "at [1]: expected int, not 1.5"),
            ("'float'", "1e39", "at the top level: expected float, not 1e39"),
            ("'bytes'", "'Ā'", "at the top level: bytes must be written as code points from 0 to 255"),
            (map("['null','int']"), "{'k':true}", "at k: no branch of the union fits true"),
        ])
    func anErrorNamesItsPath(type: String, value: String, message: String) {
        let error = #expect(throws: invalidData) { try schema(type).encoded(value) }
        #expect(error?.message == message)
    }

    static let damaged: [(String, [UInt8])] = [
        ("'boolean'", [2]), ("'int'", [0x80, 0x80, 0x80, 0x80, 0x10]), ("'long'", Array(repeating: 255, count: 11)),
        ("'string'", [2, 0xFF]), ("'string'", [6, 0xED, 0xA0, 0x80]), ("'string'", [1]),
        ("'string'", [0xFE, 255, 255, 255, 255, 255, 255, 255, 255, 1]), ("['null']", [2]), ("[]", [0]),
        (enumeration("['A']"), [1]), (array("'int'"), [1, 4, 0, 0]), (array("'int'"), [1, 1, 0, 0]),
    ]

    @Test("Refuses a damaged payload", arguments: Self.damaged)
    func refusesADamagedPayload(type: String, payload: [UInt8]) throws {
        #expect(throws: invalidData) { try schema(type).decoded(payload) }
        #expect(try !schema(type).finds(". != 0", in: payload))
    }

    @Test("Refuses each prefix and trailing bytes")
    func refusesEachPrefixAndTrailingBytes() throws {
        let type = try schema(order)
        let payload = try type.encoded(orderValue)
        #expect(try type.decoded(payload) == json(orderValue))
        #expect(throws: invalidData) { try type.decoded(payload + [0]) }
        for count in payload.indices {
            #expect(throws: invalidData) { try type.decoded(Array(payload[..<count])) }
            #expect(try !type.finds("note != null", in: Array(payload[..<count])))
        }
    }

    @Test("Limits depth, values and output")
    func limitsDepthValuesAndOutput() throws {
        let list = try schema(linkedList)
        let longest = Array(repeatElement([0, 2] as [UInt8], count: SchemaLimits.depthMax - 1).joined()) + [0, 0]
        #expect(try list.encoded(list.decoded(longest)) == longest)
        #expect(throws: tooLarge) { try list.decoded([0, 2] + longest) }
        #expect(throws: tooLarge) { try list.encoded("{'v':0,'next':\(list.decoded(longest))}") }
        #expect(try list.finds(". != 0", in: longest) && !list.finds(". != 0", in: [0, 2] + longest))

        let nulls = try schema(array("'null'"))
        for count: Int64 in [1_000_000, .max, .min] {
            let payload = try schema("'long'").encoded("\(count)") + [0]
            #expect(throws: tooLarge) { try nulls.decoded(payload) }
            #expect(try !nulls.finds(". == null", in: payload))
        }

        let large = try schema(array(record("R", "s:'string','default':'\(String(repeating: "x", count: 20_000))'")))
        #expect(throws: tooLarge) { try large.encoded("[{}\(String(repeating: ",{}", count: 500))]") }
        let bytes = [UInt8](repeating: 0x61, count: SchemaLimits.outputBytesMax + 1)
        #expect(throws: tooLarge) { try schema("'bytes'").decoded(bytes) }
    }

    @Test(
        "Searches without JSON",
        arguments: [
            ("id == 42", true), ("id > 42", false), ("paid == true", true), ("state == 'SENT'", true),
            ("state == 'NEW'", false), ("hash == 'aé'", true), ("blob == 'ÿ'", true), ("items.price >= 20", true),
            ("items.weight == 0.1", true), ("items.tags contains 'ü'", true), ("items.tags == 'z'", false),
            ("items != null", true), ("counts.a == 1", true), ("counts.b == null", true), ("counts.c != 1", false),
            ("parent == null", true), ("parent.id != 1", false), ("note == 'fragile'", true),
            ("note.string != 1", true), ("note.int != 1", false), ("counts.a.int == 1", true),
            ("missing != 1", false), ("id.id == 42", false), (". != null", true), (". == null", false),
        ])
    func searchesWithoutJSON(test: String, holds: Bool) throws {
        let type = try schema(order)
        #expect(try type.finds(test, in: type.encoded(orderValue)) == holds)
    }

    @Test("A path may repeat a name or lead to bare bytes")
    func aPathMayRepeatANameOrLeadToBareBytes() throws {
        #expect(try schema(linkedList).finds("next.next.v == 3", in: [2, 2, 4, 2, 6, 0]))
        #expect(try !schema(linkedList).finds("next.v == 3", in: [2, 2, 4, 2, 6, 0]))
        #expect(try schema("'bytes'").finds(". == 'a'", in: [0x61]))
    }

    @Test("Mutated inputs give a value or an error")
    func mutatedInputsGiveAValueOrAnError() throws {
        var random = SeededRandom(seed: 1)
        func mutated(_ bytes: [UInt8]) -> [UInt8] {
            var result = bytes
            let byte = Bool.random(using: &random) ? bytes.randomElement(using: &random) : nil
            result[Int.random(in: bytes.indices, using: &random)] = byte ?? UInt8.random(in: 0...255, using: &random)
            return result
        }
        let type = try schema(order)
        let payload = try type.encoded(orderValue)
        for _ in 0..<500 {
            let bytes = mutated(payload)
            let isFound = try type.finds("items.price > 10", in: bytes)
            guard case .success(let text) = Result(catching: { try type.decoded(bytes) }) else { continue }
            #expect(
                try isFound == FieldTest("items.price > 10").holds(inJSON: Array(text.utf8)) || text.contains("NaN"))
        }
        for _ in 0..<200 {
            let text = String(decoding: mutated(Array(order.utf8)), as: UTF8.self)
            guard case .success(let other) = Result(catching: { try schema(text, isNew: false) }) else { continue }
            let printed = other.text(normalized: false)
            #expect(try AvroSchema(printed, imports: [], isNew: false).text(normalized: false) == printed)
            #expect(try other.conflicts(other) == [])
            _ = try other.conflicts(type)
        }
    }
}
