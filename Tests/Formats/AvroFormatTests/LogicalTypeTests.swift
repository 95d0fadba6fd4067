import AvroFormat
import SchemaLanguage
import Testing

private func decimal(scale: Int) -> String { "{'type':'bytes','logicalType':'decimal','precision':9,'scale':\(scale)}" }

@Suite struct LogicalTypeTests {
    /// A type, a value in the standard JSON, and the readable value.
    static let values: [(String, String, String)] = [
        (decimal(scale: 2), "'12'", "125.94"),
        ("{'type':'fixed','name':'F','size':1,'logicalType':'decimal','precision':2}", "'ÿ'", "-1"),
        ("{'type':'bytes','logicalType':'big-decimal'}", #"'\u000412\u0002'"#, "1259.4"),
        (
            "{'type':'bytes','connect.name':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':'3'}}",
            "'12'", "12.594"
        ),
        (record("io.debezium.data.VariableScaleDecimal", "scale:'int'", "value:'bytes'"), "{'scale':2,'value':'12'}", "125.94"),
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
            #expect(try parsed.decoded(payload, style: .readable) == json(readable))
            #expect(try parsed.finds(". == \(readable)", in: payload))
            #expect(try !parsed.finds(". < \(readable)", in: payload))
            _ = try parsed.decoded(parsed.encode(parsed.example(of: .first), as: .first), style: .readable)
        }
    }

    @Test("Warns when a scale or a unit changes")
    func warns() throws {
        let old = try schema(record("R", "a:\(array(decimal(scale: 2)))", "t:{'type':'int','logicalType':'time-millis'}"))
        let new = try schema(
            record("R", "b:['null',\(array(decimal(scale: 3)))],'aliases':['a']", "t:{'type':'long','logicalType':'time-micros'}"))
        let expected = [
            "at b[]: the scale of the decimal changes from 2 to 3, so old values are read as other numbers",
            "at t: the type changes from time-millis to time-micros, so old values get another meaning",
        ]
        #expect(try new.conflicts(old) == [])
        #expect(new.warnings(after: old) == expected)
        #expect(new.warnings(after: new) == [])
    }
}
