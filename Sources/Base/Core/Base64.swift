import COpenSSL

/// Strict Base64 (RFC 4648): no whitespace, and padding only where required.
package enum Base64 {
    private static let padding = UInt8(ascii: "=")

    package static func encode(_ bytes: [UInt8]) -> [UInt8] {
        // OpenSSL ends the text with a zero.
        [UInt8](unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4 + 1) { text, count in
            count = Int(EVP_EncodeBlock(text.baseAddress, bytes, Int32(bytes.count)))
        }
    }

    /// The header `Authorization` for `user:password` (RFC 7617).
    package static func basicAuthorization(_ login: String) -> String {
        "Basic " + String(decoding: self.encode(Array(login.utf8)), as: UTF8.self)
    }

    /// Encodes Base64url without padding (RFC 7515).
    package static func encode(url bytes: [UInt8]) -> [UInt8] {
        var text = self.encode(bytes)
        while text.last == self.padding { text.removeLast() }
        for index in text.indices {
            if text[index] == UInt8(ascii: "+") { text[index] = UInt8(ascii: "-") }
            if text[index] == UInt8(ascii: "/") { text[index] = UInt8(ascii: "_") }
        }
        return text
    }

    /// Returns nil if `text` is not valid Base64.
    package static func decode(_ text: some Collection<UInt8>) -> [UInt8]? {
        guard text.count % 4 == 0 else { return nil }
        let text = Array(text)
        let paddingCount = text.suffix(2).count { $0 == self.padding }
        var bytes = [UInt8](repeating: 0, count: text.count / 4 * 3)
        // OpenSSL also accepts blanks around the text, padding within it, and unused bits that are not 0.
        guard EVP_DecodeBlock(&bytes, text, Int32(text.count)) == bytes.count,
            memchr(text, Int32(self.padding), text.count - paddingCount) == nil,
            bytes.suffix(paddingCount).allSatisfy({ $0 == 0 })
        else { return nil }
        bytes.removeLast(paddingCount)
        return bytes
    }

    /// Decodes Base64url without padding (RFC 7515).
    package static func decode(url text: some Collection<UInt8>) -> [UInt8]? {
        guard text.allSatisfy({ $0 != UInt8(ascii: "+") && $0 != UInt8(ascii: "/") }) else { return nil }
        return self.decode(
            unpadded: text.map { letter in
                switch letter {
                case UInt8(ascii: "-"): UInt8(ascii: "+")
                case UInt8(ascii: "_"): UInt8(ascii: "/")
                default: letter
                }
            })
    }

    /// Decodes text without padding. Returns nil if it is invalid or if unused bits are not 0.
    package static func decode(unpadded text: some Collection<UInt8>) -> [UInt8]? {
        guard !text.contains(self.padding) else { return nil }
        return self.decode(Array(text) + repeatElement(self.padding, count: (4 - text.count % 4) % 4))
    }
}
