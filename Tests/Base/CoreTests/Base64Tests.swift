import Core
import Testing

@Suite("Base64")
struct Base64Tests {
    @Test(
        "gives the examples of RFC 4648",
        arguments: [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foobar", "Zm9vYmFy")])
    func examples(plain: String, encoded: String) {
        #expect(Base64.encode(Array(plain.utf8)) == Array(encoded.utf8))
        #expect(Base64.decode(encoded.utf8) == Array(plain.utf8))
    }

    @Test("decodes what it encodes, in one line and for URLs", arguments: [1, 2, 3, 47, 48, 49, 1000])
    func roundTrip(count: Int) {
        let bytes: [UInt8] = (0..<count).map { UInt8(truncatingIfNeeded: 255 - 21 * $0) }
        #expect(Base64.decode(Base64.encode(bytes)) == bytes)
        #expect(Base64.decode(url: Base64.encode(url: bytes)) == bytes)
    }

    @Test(
        "refuses blanks, other letters, wrong padding and unused bits",
        arguments: [
            "Zg", "Zg=", "Zh==", "Z===", "====", "Z=g=", "Zg==Zg==", "    Zm9v", "Zm9v\r\n\r\n", "Zm9v----", "Zm_v",
            "Zm\0v", "Zmü",
        ])
    func invalid(text: String) {
        #expect(Base64.decode(text.utf8) == nil)
    }

    @Test("refuses padding and the standard letters in a URL", arguments: ["Zg==", "Zg=", "Z", "Zh", "Zm+v", "Zm/v"])
    func invalidInURL(text: String) {
        #expect(Base64.decode(url: text.utf8) == nil)
    }
}
