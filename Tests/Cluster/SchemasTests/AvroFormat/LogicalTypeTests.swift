import Schemas
import Testing

private func decimal(scale: Int) -> String { "{'type':'bytes','logicalType':'decimal','precision':9,'scale':\(scale)}" }

@Suite struct LogicalTypeTests {
    /// A type, a value in the standard JSON, and the readable value.
    static let values: [(String, String, String)] = [
        (decimal(scale: 2), "'1á'", "127.69"),
        ("{'type':'fixed','name':'F','size':1,'logicalType':'decimal','precision':2}", "'ÿ'", "-1"),
        ("{'type':'bytes','logicalType':'big-decimal'}", #"'\u000412\u0002'"#, "1259.4"),
        (
            "{'type':'bytes','connect.name':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':'3'}}",
            "'1á'", "12.769"
        ),
        (
            record("io.debezium.data.VariableScaleDecimal", "scale:'int'", "value:'bytes'"), "{'scale':2,'value':'12'}",
            "125.94"
        ),
        ("{'type':'int','logicalType':'date'}", "1", "'1970-01-02'"),
        ("{'type':'int','logicalType':'time-millis'}", "1001", "'00:00:01.001'"),
        ("{'type':'long','logicalType':'timestamp-millis'}", "-1", "'1969-12-31T23:59:59.999Z'"),
        ("{'type':'long','connect.name':'io.debezium.time.MicroTimestamp'}", "1", "'1970-01-01T00:00:00.000001'"),
        (
            "{'type':'fixed','name':'U','size':16,'logicalType':'uuid'}", "'0000111122223333'",
            "'30303030-3131-3131-3232-323233333333'"
        ),
        ("{'type':'long','logicalType':'date'}", "1", "1"),
    ]

    @Test("Shows and finds a value as what it stands for", arguments: Self.values)
    func showsAndFinds(type: String, standard: String, readable: String) throws {
        #expect(try schema(type).decoded(schema(type).encoded(standard)) == json(standard))
        for parsed in [try schema(type), try schema("['null',\(type)]")] {
            let payload = try parsed.encoded(standard)
            #expect(try parsed.encoded(readable) == payload)
            #expect(try parsed.decoded(payload, style: .readable) == json(readable))
            #expect(try parsed.finds(". == \(readable)", in: payload))
            #expect(try !parsed.finds(". < \(readable)", in: payload))
            _ = try parsed.decoded(parsed.encode(parsed.example(of: .first), as: .first), style: .readable)
        }
    }

    @Test(
        "Encodes a number as the shortest bytes of a decimal",
        arguments: [
            ("-0.000", [0]), ("1.270", [0x7F]), ("1.28", [0, 0x80]), ("-1.28", [0x80]), ("-1.29", [0xFF, 0x7F]),
            ("1e3", [1, 0x86, 0xA0]), ("-655.36", [0xFF, 0, 0]),
        ] as [(String, [UInt8])])
    func encodesDecimals(number: String, bytes: [UInt8]) throws {
        #expect(try schema(decimal(scale: 2)).encoded(number) == bytes)
    }

    @Test("Refuses a decimal that does not fit", arguments: ["0.001", "10000000", "1e999999999999", "1e-999999999999"])
    func refusesDecimals(number: String) {
        #expect(throws: invalidData) { try schema(decimal(scale: 2)).encoded(number) }
    }

    @Test("Refuses bytes beyond the precision of a decimal, except in a default")
    func refusesBytes() throws {
        let small = "{'type':'bytes','logicalType':'decimal','precision':2}"
        let parsed = try schema(small)
        #expect(try parsed.encoded(#"'\u0000c'"#) == [0, 99])
        #expect(try parsed.encoded(#"'ÿÿ\u009d'"#) == [0xFF, 0xFF, 0x9D])
        for text in [#"\u0000d"#, #"\u009c"#, #"ÿ\u0000"#, "125.9é", String(repeating: "é", count: 200)] {
            #expect(throws: invalidData) { try parsed.encoded("'\(text)'") }
        }
        #expect(try schema("[\(small),'string']").encoded("'d'") == [2, 2, 100])
        #expect(try schema(record("R", "a:\(small),'default':'d'")).encoded("{}") == [2, 100])
    }

    @Test(
        "Refuses a number in quotes and other plain text, whose characters are bytes too",
        arguments: ["125.94", "7", "-1", "1,000.5", " 1e3", "$12.50", "B1vNHg==", "N/A"])
    func refusesQuotedNumbers(text: String) throws {
        let wide = "{'type':'bytes','logicalType':'decimal','precision':38,'scale':2}"
        let fixed = "{'type':'fixed','name':'F','size':\(text.utf8.count),'logicalType':'decimal','precision':2}"
        for type in [wide, fixed, "['null',\(wide)]", "{'type':'bytes','logicalType':'big-decimal'}"] {
            #expect(throws: ambiguous) { try schema(type).encoded("'\(text)'") }
        }
        #expect(throws: ambiguous) { try schema("['string',\(wide)]").encoded("{'bytes':'\(text)'}") }
        let mixed = try schema("[\(wide),'string']")
        #expect(try mixed.decoded(mixed.encoded("'\(text)'")) == json("{'string':'\(text)'}"))
        #expect(try schema("'bytes'").encoded("'\(text)'") == Array(text.utf8))
    }

    @Test("Refuses a price with a currency sign or a line break", arguments: ["£12.50", "¥7", #"125.94\r\n"#, #"\t1"#])
    func refusesPrices(text: String) {
        let wide = "{'type':'bytes','logicalType':'decimal','precision':38,'scale':2}"
        #expect(throws: ambiguous) { try schema(wide).encoded("'\(text)'") }
    }

    @Test("The refusal of a number in quotes says how to write each meaning")
    func namesBothMeanings() throws {
        let parsed = try schema(record("R", "paid:{'type':'bytes','logicalType':'decimal','precision':38,'scale':2}"))
        let error = #expect(throws: ambiguous) { try parsed.encoded("{'paid':'125.94'}") }
        #expect(
            error?.message
                == "at paid: the string '125.94' can mean what it says, or the stored bytes of 540917103475.72; "
                + "write the one that you mean as a number without quotes")
        #expect(try parsed.encoded("{'paid':540917103475.72}") == [12] + Array("125.94".utf8))
    }

    @Test(
        "Refuses a time that it would have to round or guess",
        arguments: [
            ("time-micros", "10:00:00.0000001"), ("time-micros", "10:00:00.0000000001"), ("time-micros", "23:59:60"),
            ("timestamp-millis", "2027-01-04T10:00:00"), ("local-timestamp-millis", "2027-01-04T10:00:00+01:00"),
            ("timestamp-nanos", "9999-01-01T00:00:00Z"),
        ])
    func refusesTimes(name: String, text: String) {
        #expect(throws: invalidData) { try schema("{'type':'long','logicalType':'\(name)'}").encoded("'\(text)'") }
    }

    @Test("Readable values change neither the branches of standard JSON nor the valid defaults")
    func standardComesFirst() throws {
        let money = decimal(scale: 2)
        let records = try schema("[\(record("A", "x:\(money)")),\(record("B", "x:'int'"))]")
        #expect(try records.encoded("{'x':1}") == [2, 2])
        let mixed = try schema(record("R", "a:\(money)", "b:[\(money),'int']"))
        #expect(try mixed.encoded("{'a':1,'b':1}") == [2, 100, 2, 2])
        #expect(throws: invalidSchema) { try schema(record("R", "a:\(money),'default':1")) }
    }

    @Test("Another scale or unit is incompatible")
    func changedScale() throws {
        let old = try schema(
            record("R", "a:\(array(decimal(scale: 2)))", "t:{'type':'int','logicalType':'time-millis'}"))
        let new = try schema(
            record(
                "R", "b:['null',\(array(decimal(scale: 3)))],'aliases':['a']",
                "t:{'type':'long','logicalType':'time-micros'}"))
        let expected = [
            "at b[]: the reader's decimal with scale 3 would misread the writer's decimal with scale 2",
            "at t: the reader's time-micros would misread the writer's time-millis",
        ]
        #expect(try new.conflicts(old) == expected)
        #expect(try new.conflicts(new) == [])
    }

    @Test(
        "A logical type may be added, dropped or renamed, and a precision may change",
        arguments: [
            ("'string'", "{'type':'string','logicalType':'uuid'}"),
            ("'long'", "{'type':'long','logicalType':'timestamp-millis'}"),
            ("{'type':'int','logicalType':'date'}", "{'type':'int','connect.name':'io.debezium.time.Date'}"),
            (
                "{'type':'bytes','logicalType':'decimal','precision':9,'scale':2}",
                "{'type':'bytes','logicalType':'decimal','precision':18,'scale':2}"
            ),
        ])
    func harmlessChange(old: String, new: String) throws {
        #expect(try schema(new).conflicts(schema(old)) == [])
        #expect(try schema(old).conflicts(schema(new)) == [])
    }

    @Test("A branch that a reader would not take does not hide another scale")
    func changedScaleInUnion() throws {
        let new = try schema("['string',\(decimal(scale: 3))]")
        #expect(try new.conflicts(schema(decimal(scale: 2))).count == 1)
        #expect(try new.conflicts(schema(decimal(scale: 3))) == [])
    }

    @Test("Warns when a logical type or a zone is dropped", arguments: ["long", "local-timestamp-millis"])
    func warns(name: String) throws {
        let old = try schema(record("R", "t:{'type':'long','logicalType':'timestamp-millis'}"))
        let new = try schema(record("R", name == "long" ? "t:'long'" : "t:{'type':'long','logicalType':'\(name)'}"))
        let expected = "at t: the type changes from timestamp-millis to \(name), so old values get another meaning"
        #expect(try new.conflicts(old) == [])
        #expect(new.warnings(after: old) == [expected])
        #expect(new.warnings(after: new) == [])
    }
}
