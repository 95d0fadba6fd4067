import Schemas
import Testing
import Wire

@Suite("The records of Connect's JsonConverter")
struct ConnectEnvelopeTests {
    private static let decimal =
        "'type':'bytes','name':'org.apache.kafka.connect.data.Decimal','parameters':{'scale':'2'}"
    private static let sale = """
        {'type':'struct','name':'Sale','fields':[{\(ConnectEnvelopeTests.decimal),'field':'total'},
        {'type':'map','values':{'type':'array','items':{\(ConnectEnvelopeTests.decimal)}},'field':'fees'},
        {'type':'int32','name':'io.debezium.time.Date','field':'day'},{'type':'bytes','field':'note'}]}
        """

    private func record(_ payload: String, schema: String = ConnectEnvelopeTests.sale) -> ByteSlice {
        ByteSlice(Array(jsonText("{'schema':\(schema),'payload':\(payload)}").utf8))
    }

    @Test(
        "The readable form has the payload with the meaning of its values",
        arguments: [
            ("{'total':'MTI=','note':'MTI=','day':20822}", "{'total':125.94,'note':'MTI=','day':'2027-01-04'}"),
            ("{'fees':{'a':['/w==',null]}}", "{'fees':{'a':[-0.01,null]}}"), ("{'total':1.50}", "{'total':1.50}"),
            ("null", "null"),
        ])
    func readable(stored: String, shown: String) {
        let record = self.record(stored)
        let expected = Array(jsonText("{'payload':\(shown)}").utf8)
        #expect(ConnectEnvelope(of: record)?.readable(record) == expected)
    }

    @Test(
        "A condition takes the meaning of a value, or its stored form",
        arguments: [
            ("payload.total > 1", true), ("payload.total < 100", false), ("payload.total == 'MTI='", true),
            ("payload.day == '2027-01-04'", true), ("payload.day == 20822", true), ("schema.name == 'Sale'", true),
        ])
    func conditions(text: String, holds: Bool) throws {
        let record = self.record("{'total':'MTI=','day':20822}")
        let condition = try FieldCondition(jsonText(text))
        #expect(try ConnectEnvelope(of: record)?.holds(condition, in: record) == holds)
    }

    @Test("A record with a foreign, malformed or huge schema has no envelope")
    func otherJSON() {
        let huge = "{'type':'string','doc':'\(String(repeating: "x", count: 256 << 10))'}"
        for text in ["null", "'v1'", "{}", "{'type':", "{'type':'string'},'id':1", huge] {
            #expect(ConnectEnvelope(of: self.record("1", schema: text)) == nil)
        }
    }

    @Test("A record that is cut off has no readable form")
    func truncated() throws {
        let record = self.record("{'day':1}")
        let envelope = try #require(ConnectEnvelope(of: record))
        for count in 0..<record.count {
            let start = record[0..<count]
            let found = ConnectEnvelope(of: start) ?? envelope
            #expect(found.readable(start) == nil)
        }
    }
}
