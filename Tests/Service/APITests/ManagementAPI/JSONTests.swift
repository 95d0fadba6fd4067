import API
import Core
import Testing

@Suite("JSON")
struct JSONTests {
    private static let valid: [String] = [
        "null", "-0", "1e-7", "1E+400", "9007199254740993", "123456789012345678901234567890",
        #""\ud83d\ude00\u0000\/""#,
        #"{"a":[1,{"b":null}],"":""}"#, "[ ]", "\"订单\"",
    ]

    private static let invalid: [String] = [
        "", "01", "1.", ".5", "+1", "-", "1e", "NaN", "tru", "[1,]", "[,1]", "[1 2]", #"{"a":1,}"#, #"{"a"}"#, "{1:1}",
        "{}x",
        #""\x""#, #""\u12""#, #""\ud800""#, #""\udc00""#, #""\ud800\u0041""#, "\"a\nb\"", "\"a", "\"a\\", "[\0]",
        "[\u{FEFF}1]",
        String(repeating: "[", count: 65) + String(repeating: "]", count: 65),
    ]

    @Test("valid values keep their bytes", arguments: Self.valid)
    func keepsBytes(text: String) throws {
        #expect(try Input<[UInt8]>.rawJSON.value(of: Array(" \(text)\n".utf8)) == Array(text.utf8))
    }

    @Test("what RFC 8259 does not allow is refused", arguments: Self.invalid)
    func refuses(text: String) {
        #expect(throws: APIError.self) { try Input<[UInt8]>.rawJSON.value(of: Array(text.utf8)) }
    }

    @Test("every ASCII character survives at every position of a word")
    func roundTrip() throws {
        for byte in UInt8(0)...127 {
            for position in 0..<10 {
                let text = String(repeating: "a", count: position) + String(Unicode.Scalar(byte)) + "ü订单-and more"
                let bytes = Output<String>.string.bytes(text)
                #expect(JSONValue(bytes) == .string(text))
                #expect(try Input<String>.string.value(of: bytes) == text)
            }
        }
    }

    @Test("invalid UTF-8 is refused at every position of a word", arguments: 0..<10)
    func invalidUTF8(position: Int) {
        let bytes: [UInt8] = [0x22] + Array(repeating: 0x61, count: position) + [0xC3] + Array("abcdefghi\"".utf8)
        #expect(throws: APIError.invalid("is not UTF-8")) { try Input<String>.string.value(of: bytes) }
    }

    @Test("64-bit integers are read and written without rounding", arguments: [9_007_199_254_740_993, Int64.max, .min])
    func integers(value: Int64) throws {
        let input = Input<Int64>.int64(Int64.min...Int64.max)
        #expect(try input.value(of: Output<Int64>.int64.bytes(value)) == value)
        #expect(try input.value(of: Output<Int64>.number64.bytes(value)) == value)
    }

    private static let times: [(String, Timestamp?)] = [
        ("1970-01-01T00:00:01Z", 1000), ("1970-01-02t01:00:00.25+01:00", 86_400_250),
        ("1970-01-01T00:00:00.0019-00:01", 60_001),
        ("1234", 1234), ("1969-12-31T23:59:59Z", nil), ("2026-02-30T00:00:00Z", nil), ("2026-01-01T24:00:00Z", nil),
        ("2026-01-01T00:00:00", nil), ("2026-01-01T00:00:00.Z", nil), ("2026-01-01T00:00:00.5", nil), ("-1", nil),
    ]

    @Test("times are read as in RFC 3339", arguments: Self.times)
    func readsTimes(text: String, expected: Timestamp?) {
        #expect((try? Input<Timestamp>.time.value(of: Array("\"\(text)\"".utf8))) == expected)
    }

    @Test("concatenated objects are found wherever the pieces end", arguments: 1...8)
    func splits(size: Int) throws {
        let objects = [#"{"a":"}\"{\\"}"#, "{}", #"{"b":{"c":["\\\"}"]}}"#]
        let bytes = Array("\u{FEFF} \(objects[0])\(objects[1])\r\n\u{FEFF}\(objects[2]) ".utf8)
        var (splitter, found) = (JSONSplitter(), [String]())
        for start in stride(from: 0, to: bytes.count, by: size) {
            splitter.append(Array(bytes[start...].prefix(size)))
            while let object = try splitter.next() { found.append(String(decoding: object, as: UTF8.self)) }
        }
        #expect(found == objects)
        #expect(splitter.pendingCount == 0)
    }

    @Test("a body may begin with a byte order mark, and one in a string stays")
    func byteOrderMark() throws {
        let text = try Input<String>.string.value(of: Array("\u{FEFF}\"a\u{FEFF}\"".utf8))
        #expect(Array(text.utf8) == [0x61, 0xEF, 0xBB, 0xBF])
    }

    @Test(
        "the error for a body in UTF-16 names the encoding",
        arguments: [[0xFF, 0xFE, 0x7B, 0], [0xFE, 0xFF, 0, 0x7B]])
    func utf16(bytes: [UInt8]) {
        let expected = APIError.invalid("invalid JSON: it begins as UTF-16; send it as UTF-8")
        #expect(throws: expected) { try Input<String>.string.value(of: bytes) }
        var splitter = JSONSplitter()
        splitter.append(bytes)
        #expect(throws: expected) { try splitter.next() }
    }
}
