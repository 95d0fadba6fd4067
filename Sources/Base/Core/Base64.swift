/// Strict Base64 (RFC 4648): no whitespace, and padding only where required.
package enum Base64 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let padding = UInt8(ascii: "=")
    /// The values of the letters; 0xFF for invalid ones.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 0xFF, count: 256)
        for (value, letter) in Self.alphabet.enumerated() { values[Int(letter)] = UInt8(value) }
        return values
    }()

    package static func encode(_ bytes: [UInt8]) -> [UInt8] {
        let alphabet = self.alphabet
        var text = [UInt8](repeating: self.padding, count: (bytes.count + 2) / 3 * 4)
        var index = 0
        while index < bytes.count {
            let count = min(3, bytes.count - index)
            var group = UInt32(bytes[index]) << 16
            if count > 1 { group |= UInt32(bytes[index + 1]) << 8 }
            if count > 2 { group |= UInt32(bytes[index + 2]) }
            for place in 0...count {
                text[index / 3 * 4 + place] = alphabet[Int(group &>> (18 - 6 * place)) & 0x3F]
            }
            index += 3
        }
        return text
    }

    /// Encodes Base64url without padding (RFC 7515).
    package static func encode(url bytes: [UInt8]) -> [UInt8] {
        self.encode(bytes).filter { $0 != self.padding }.map { letter in
            switch letter {
            case UInt8(ascii: "+"): UInt8(ascii: "-")
            case UInt8(ascii: "/"): UInt8(ascii: "_")
            default: letter
            }
        }
    }

    /// Returns nil if `text` is not valid Base64.
    package static func decode(_ text: some Collection<UInt8>) -> [UInt8]? {
        guard text.count % 4 == 0 else { return nil }
        let letters = text.prefix { $0 != self.padding }
        let padding = text[letters.endIndex...]
        guard padding.count <= 2, padding.allSatisfy({ $0 == self.padding }) else { return nil }
        return self.decode(unpadded: letters)
    }

    /// Like `decode`, and several times faster for long texts.
    package static func decode(long text: [UInt8]) -> [UInt8]? {
        // The last group may have padding.
        let groups = max(0, text.count / 4 - 1)
        guard let last = self.decode(text[(4 * groups)...]) else { return nil }
        var seen: UInt8 = 0
        var bytes = [UInt8](unsafeUninitializedCapacity: 3 * groups + 3) { bytes, count in
            text.withUnsafeBufferPointer { text in
                self.values.withUnsafeBufferPointer { values in
                    for group in 0..<groups {
                        let (first, second) = (values[Int(text[4 &* group])], values[Int(text[4 &* group &+ 1])])
                        let (third, fourth) = (values[Int(text[4 &* group &+ 2])], values[Int(text[4 &* group &+ 3])])
                        seen |= first | second | third | fourth
                        bytes[3 &* group] = first &<< 2 | second &>> 4
                        bytes[3 &* group &+ 1] = second &<< 4 | third &>> 2
                        bytes[3 &* group &+ 2] = third &<< 6 | fourth
                    }
                }
            }
            count = 3 * groups
        }
        bytes += last
        return seen == 0xFF ? nil : bytes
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
        guard text.count % 4 != 1 else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 4 * 3 + 2)
        var bits: UInt32 = 0
        var count = 0
        for letter in text {
            let value = self.values[Int(letter)]
            guard value != 0xFF else { return nil }
            bits = bits << 6 | UInt32(value)
            count += 6
            if count >= 8 {
                count -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(count)))
                bits &= (1 << UInt32(count)) - 1
            }
        }
        return bits == 0 ? bytes : nil
    }
}
