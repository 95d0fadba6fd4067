import Core
import Schemas
import Testing

@Suite struct LogicalValueTests {
    private func json(_ value: LogicalValue) -> String {
        var writer = JSONWriter()
        value.write(to: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    private func decimal(_ bytes: [UInt8], scale: Int) -> String {
        bytes.withUnsafeBytes { self.json(.decimal($0, scale: scale)) }
    }

    private func verdicts(_ value: LogicalValue, _ comparisons: String...) throws -> [Bool] {
        try comparisons.map { try FieldTest(". \($0)").accepts(.logical(value)) }
    }

    @Test("A decimal has the digits of its integer", arguments: [Int128.min, -1_000_000_000_000_000, -1, 0, .max])
    func digits(number: Int128) {
        let bytes = withUnsafeBytes(of: number.bigEndian) { Array($0) }
        #expect(self.decimal(bytes, scale: 0) == String(number))
    }

    @Test("The scale places the point")
    func scales() {
        #expect(self.decimal([0x01, 0xF4], scale: 2) == "5.00")
        #expect(self.decimal([0xFF], scale: 3) == "-0.001")
        #expect(self.decimal([7], scale: -2) == "7e2")
        #expect(self.decimal([7], scale: 1_000_000) == "7e-1000000")
        #expect(self.decimal([7], scale: .min) == #""07""#)
    }

    @Test("Dates and times are written in ISO 8601, or as their number if they are out of range")
    func times() {
        #expect(self.json(.date(days: 20822)) == #""2027-01-04""#)
        #expect(self.json(.instant(-1, .microseconds)) == #""1969-12-31T23:59:59.999999Z""#)
        #expect(self.json(.localInstant(0, .nanoseconds)) == #""1970-01-01T00:00:00""#)
        #expect(self.json(.time(3_600_250, .milliseconds)) == #""01:00:00.250""#)
        #expect(self.json(.time(-1, .milliseconds)) == "-1")
        #expect(self.json(.date(days: .min)) == String(Int64.min))
        #expect(self.json(.instant(.max, .milliseconds)) == String(Int64.max))
    }

    @Test("Values are compared as what they are, and times also as their stored number")
    func comparisons() throws {
        let date = try self.verdicts(.date(days: 20822), "== 20822", #"< "2027-01-04T00:01""#, #"> "10:00""#)
        #expect(date == [true, true, false])
        let time = try self.verdicts(.time(1, .nanoseconds), #"== "00:00:00.000000001""#, #"<= "00:00""#)
        #expect(time == [true, false])
        let total = try ([0x01, 0xF4] as [UInt8]).withUnsafeBytes {
            try self.verdicts(.decimal($0, scale: 2), "== 5", "< 5.00000000000000000001", #"> "100""#, #"== "\u0001ô""#)
        }
        #expect(total == [true, true, false, true])
        let uuid = try [UInt8](repeating: 0xAB, count: 16).withUnsafeBytes {
            try self.verdicts(.uuid($0), #"== "ABABABAB-ABAB-ABAB-ABAB-ABABABABABAB""#, #"contains "b-a""#, "== 1")
        }
        #expect(uuid == [true, true, false])
    }
}
