import Core
import Schemas
import Testing
import Wire

@Suite("The logical types of Kafka Connect")
struct ConnectTests {
    private static let decimal =
        "{'type':'string','title':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':'2'}}"
    private static let sale = """
        {'properties':{'total':{'oneOf':[{'type':'null'},\(ConnectTests.decimal)]},
        'either':{'anyOf':[{'type':'string'},\(ConnectTests.decimal)]},
        'fees':{'additionalProperties':{'items':\(ConnectTests.decimal)}},
        'rate':{'title':'io.debezium.data.VariableScaleDecimal'},'day':{'title':'io.debezium.time.Date'},
        'at':{'title':'org.apache.kafka.connect.data.Timestamp'},'before':{'$ref':'#'}}}
        """

    private func shown(_ record: String, _ style: RecordStyle, by parsed: JSONSchema) throws -> String {
        var writer = JSONWriter()
        try parsed.decode(ByteSlice(Array(jsonText(record).utf8)), as: .first, style: style, into: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    @Test("Another scale is incompatible, also in a branch")
    func anotherScale() throws {
        let cause = "the reader has another scale, time unit or logical type than the writer"
        let changed = Self.decimal.replacing("'2'", with: "'3'")
        #expect(try jsonSchema(changed).conflicts(reading: jsonSchema(Self.decimal)) == ["#: \(cause)"])
        let reasons = try jsonSchema(Self.sale.replacing(Self.decimal, with: changed)).conflicts(
            reading: jsonSchema(Self.sale))
        #expect(reasons.contains("#/properties/total/oneOf/1: \(cause)"))
    }

    @Test(
        "Another unit is incompatible, but another zone or no logical type is not",
        arguments: [("io.debezium.time.MicroTimestamp", 1), ("io.debezium.time.Timestamp", 0), ("Time", 0)])
    func anotherUnit(title: String, conflictCount: Int) throws {
        let old = try jsonSchema("{'type':'integer','title':'org.apache.kafka.connect.data.Timestamp'}")
        #expect(try jsonSchema("{'type':'integer','title':'\(title)'}").conflicts(reading: old).count == conflictCount)
    }

    @Test(
        "The readable style shows what a value means, and the standard style what is stored",
        arguments: [
            ("{'total':'MTI=','note':'MTI='}", "{'total':125.94,'note':'MTI='}"),
            ("{'fees':{'a':['/w==','AfQ=']}}", "{'fees':{'a':[-0.01,5.00]}}"),
            ("{'rate':{'scale':3,'value':'MTI='}}", "{'rate':12.594}"),
            ("{'before':{'day':20822},'at':1}", "{'before':{'day':'2027-01-04'},'at':'1970-01-01T00:00:00.001Z'}"),
        ])
    func styles(stored: String, readable: String) throws {
        let parsed = try jsonSchema(Self.sale)
        #expect(try self.shown(stored, .readable, by: parsed) == jsonText(readable))
        #expect(try self.shown(stored, .standard, by: parsed) == jsonText(stored))
    }

    @Test(
        "A value stays as it is stored if it does not fit its type, or if two branches allow it",
        arguments: [
            "{'total':null}", "{'total':1.50}", "{'total':''}", "{'total':'?'}", "{'either':'MTI='}",
            "{'rate':{'scale':3}}", "{'day':1.5}", "{'day':9223372036854775807}", "{'day':-9223372036854775808}",
        ])
    func unchanged(stored: String) throws {
        #expect(try self.shown(stored, .readable, by: jsonSchema(Self.sale)) == jsonText(stored))
    }

    @Test("The expanded style keeps the fields of a decimal, also in an imported schema")
    func expanded() throws {
        let parsed = try jsonSchema("{'$ref':'sale'}", imports: ["sale": jsonSchema(Self.sale)])
        let text = try self.shown("{'total':'MTI=','rate':{'scale':3,'value':'MTI='}}", .expanded, by: parsed)
        #expect(text == jsonText("{'total':125.94,'rate':{'scale':3,'value':'MTI='}}"))
    }

    @Test(
        "A condition takes the meaning of a value, or its stored form",
        arguments: [
            ("total < 100", false), ("total == 125.94", true), ("total < 125.94000000000000000001", true),
            ("total == 'MTI='", true), ("fees.a < 0", true), ("rate > 12.5 and rate.scale == 3", true),
            ("day > '2027-01-04'", false), ("day == '2027-01-04'", true), ("day == 20822", true), ("at != 0", false),
        ])
    func conditions(condition: String, holds: Bool) throws {
        let record = "{'total':'MTI=','fees':{'a':['/w==','AfQ=']},'rate':{'scale':3,'value':'MTI='},'day':20822}"
        let payload = ByteSlice(Array(jsonText(record).utf8))
        #expect(try jsonSchema(Self.sale).holds(FieldCondition(jsonText(condition)), in: payload) == holds)
    }
}
