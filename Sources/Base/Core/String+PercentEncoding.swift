// Source: RFC 3986, section 2.

extension String {
    /// The characters besides letters and digits that never need an escape in a URL.
    package static let unreservedPunctuation = "-._~"

    /// A host as it stands before `:port`. An IPv6 address has brackets there (section 3.2.2).
    package var bracketedIfIPv6: String { self.contains(":") ? "[\(self)]" : self }

    /// The text with all characters escaped but ASCII letters, digits and `punctuation`.
    package func percentEncoded(keeping punctuation: String) -> String {
        self.percentEncoded(where: { scalar in
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9": false
            default: !punctuation.unicodeScalars.contains(scalar)
            }
        })
    }

    /// The text with each byte of some characters written as `%3D`.
    package func percentEncoded(where needsEscape: (Unicode.Scalar) -> Bool) -> String {
        guard self.unicodeScalars.contains(where: needsEscape) else { return self }
        var text = ""
        for scalar in self.unicodeScalars {
            guard needsEscape(scalar) else {
                text.unicodeScalars.append(scalar)
                continue
            }
            for byte in scalar.utf8 { text += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true) }
        }
        return text
    }

    /// Nil unless all escapes are whole, and the text is valid UTF-8 that is safe to compare. A plus in a query is a space.
    package init?(percentEncoded encoded: some Collection<UInt8>, isQuery: Bool) {
        let (bytes, isWellFormed) = Self.decode(Array(encoded), isQuery: isQuery)
        guard isWellFormed, let text = String(validating: bytes, as: UTF8.self), !text.hasTooManyMarks else {
            return nil
        }
        self = text
    }

    /// A percent sign that begins no escape stands for itself, and invalid UTF-8 is replaced.
    package init(partlyPercentEncoded encoded: some Collection<UInt8>) {
        self.init(decoding: Self.decode(Array(encoded), isQuery: false).bytes, as: UTF8.self)
    }

    private static func decode(_ encoded: [UInt8], isQuery: Bool) -> (bytes: [UInt8], isWellFormed: Bool) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(encoded.count)
        var isWellFormed = true
        var rest = encoded[...]
        while let byte = rest.popFirst() {
            if byte != UInt8(ascii: "%") {
                bytes.append(isQuery && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            } else if let high = rest.first?.hexadecimalValue, let low = rest.dropFirst().first?.hexadecimalValue {
                bytes.append(high << 4 | low)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
                isWellFormed = false
            }
        }
        return (bytes, isWellFormed)
    }
}

extension UInt8 {
    /// The value of an ASCII digit in base 16.
    @inlinable
    package var hexadecimalValue: UInt8? {
        self &- 0x30 < 10 ? self - 0x30 : (self | 0x20) &- 0x61 < 6 ? (self | 0x20) - 0x57 : nil
    }
}
