import Schemas
import Testing
import Wire

@Suite struct SearchTests {
    private static let order = Result { try ProtobufSchema(Samples.proto3) }

    @Test(
        "A path has declared names or JSON names, and exact keys",
        arguments: [
            (#"note_text == "a""#, true), (#"noteText == "a""#, true), ("account == 7 and acct == 7", true),
            ("lines.a_b.count == 2", true), ("lines.aB.count == 2", false), ("extra.a_b == 1", true),
            (#"any.note_text == "b""#, true), (#"any."@type" contains "Order""#, true), ("deltas == 2", true),
            ("id == 0", true), ("paid == false", false), ("next.id == 0", false), ("odds != null", false),
            ("id == 1 or not paid == true", true), (#"at > "2026-01-01T00:00:00Z""#, true),
        ])
    func paths(condition: String, holds: Bool) throws {
        let schema = try Self.order.get()
        let payload = try schema.payload(
            """
            {"noteText":"a","acct":7,"lines":{"a_b":{"count":2}},"deltas":[1,2],"extra":{"a_b":1},
            "any":{"@type":"/shop.Order","noteText":"b"},"at":"2026-01-01T00:00:00.5Z"}
            """)
        #expect(try schema.holds(try FieldCondition(condition), in: ByteSlice(payload), as: .first) == holds)
    }

    @Test(
        "Decimals, money and dates are compared as values, and by their parts",
        arguments: [
            ("total < 100", false), ("total == 125.94", true), ("total != 125.94", false), ("total.scale == 2", true),
            ("price == 9.5", true), ("price.units == 9", true), (#"day > "2026-12-31""#, true),
            ("day.year == 2027", true), ("rate == 0", false), ("total < 125.94000000000000000001", true),
        ])
    func logicalValues(condition: String, holds: Bool) throws {
        let schema = try ProtobufSchema(Samples.logical)
        let payload = try schema.payload(
            """
            {"total":{"value":"MTI=","scale":2},"price":{"units":9,"nanos":500000000},
            "day":{"year":2027,"month":1,"day":4}}
            """)
        #expect(try schema.holds(try FieldCondition(condition), in: ByteSlice(payload), as: .first) == holds)
    }

    @Test(
        "Escapes, signs and long numbers are compared by their values",
        arguments: [
            (#"note_text == "a\"\\""#, true), (#"note_text == "a""#, false), ("id == -5", true), ("id == 5", false),
            ("acct == 18446744073709551615", true), (#"state == "DONE""#, true), ("lines.k.count > 4000000000", true),
        ])
    func spellings(condition: String, holds: Bool) throws {
        let schema = try Self.order.get()
        let payload = try schema.payload(
            #"{"noteText":"a\"\\","id":-5,"acct":"18446744073709551615","state":2,"lines":{"k":{"count":4000000001}}}"#)
        #expect(try schema.holds(try FieldCondition(condition), in: ByteSlice(payload), as: .first) == holds)
    }

    @Test(
        "The last value of a field or a oneof counts, among other fields",
        arguments: [
            ("id == 2", true), ("id == 1", false), ("not id == 1", true), ("account == 7", false),
            ("deltas == -1", true), (#"deltas == "-1""#, true), (#"deltas contains "-""#, true), ("id.a == 2", false),
            ("state == 2", false), ("paid == 1", false), ("missing != 1", false),
        ])
    func lastValues(condition: String, holds: Bool) throws {
        let payload = ByteSlice(hex("08 01 30 07 20 01 3a 01 61 40 02 28 01 08 02"))
        #expect(try Self.order.get().holds(try FieldCondition(condition), in: payload, as: .first) == holds)
    }

    @Test("A search unpacks another field only in a match")
    func otherPackedField() throws {
        let schema = try Self.order.get()
        let payload = ByteSlice(hex("08 01 22 01 80"))
        #expect(try !schema.holds(FieldCondition("id == 2"), in: payload, as: .first))
        #expect(failure { try schema.holds(FieldCondition("id == 1"), in: payload, as: .first) }?.code == .invalidData)
    }

    @Test("A search reports damage outside the field that it compares")
    func damagedRecord() throws {
        let condition = try FieldCondition("id == 1")
        let payload = ByteSlice(hex("08 01 4a 01 08"))
        #expect(failure { try Self.order.get().holds(condition, in: payload, as: .first) }?.code == .invalidData)
    }
}
