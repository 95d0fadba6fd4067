/// Finds text that JSON has written with escapes, such as `Zo\u00eb`.
enum JSONEscapes {
    static let backslash = UInt8(ascii: "\\")

    /// Whether the bytes begin like a JSON text that can have strings.
    static func mayBeJSON(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let first = bytes.first(where: { $0 > 0x20 }) else { return false }
        return first == UInt8(ascii: "{") || first == UInt8(ascii: "[") || first == UInt8(ascii: "\"")
    }

    /// The bytes with their escapes replaced; nil if they have none. What is not a valid escape stays.
    static func resolved(_ bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        guard self.mayBeJSON(bytes), bytes.contains(self.backslash) else { return nil }
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count)
        var rest = bytes[...]
        while let byte = rest.popFirst() {
            guard byte == self.backslash, let scalar = self.escaped(&rest) else {
                text.append(byte)
                continue
            }
            UTF8.encode(scalar) { text.append($0) }
        }
        return text
    }

    /// Takes what follows a backslash.
    private static func escaped(_ rest: inout Slice<UnsafeRawBufferPointer>) -> Unicode.Scalar? {
        let simple = zip(#""\/bfnrt"#.utf8, "\"\\/\u{8}\u{C}\n\r\t".unicodeScalars)
        if let (_, scalar) = simple.first(where: { $0.0 == rest.first }) {
            rest.removeFirst()
            return scalar
        }
        guard let unit = self.codeUnit(rest) else { return nil }
        if (0xD800..<0xDC00).contains(unit), rest.dropFirst(5).first == self.backslash,
            let low = self.codeUnit(rest.dropFirst(6)), (0xDC00..<0xE000).contains(low)
        {
            rest.removeFirst(11)
            return Unicode.Scalar(0x10000 + (unit - 0xD800) << 10 + (low - 0xDC00))
        }
        guard let scalar = Unicode.Scalar(unit) else { return nil }
        rest.removeFirst(5)
        return scalar
    }

    private static func codeUnit(_ bytes: Slice<UnsafeRawBufferPointer>) -> UInt32? {
        guard bytes.count >= 5, bytes.first == UInt8(ascii: "u") else { return nil }
        return UInt32(String(decoding: bytes.dropFirst().prefix(4), as: UTF8.self), radix: 16)
    }
}
