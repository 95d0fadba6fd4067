import Core
import Wire

extension ScalarType {
    /// Nil if the JSON is not a value of this type.
    func value(ofJSON json: ExactJSON) -> ProtobufField.Value? {
        switch self {
        case .string: json.string.map { .bytes(ByteSlice(Array($0.utf8))) }
        case .bytes: json.string.flatMap(Self.base64).map { .bytes(ByteSlice($0)) }
        case .bool: if case .boolean(let flag) = json { .varint(flag ? 1 : 0) } else { nil }
        case .double: json.unquoted.number(as: Double.self).map { .fixed64($0.bitPattern) }
        case .float: json.unquoted.number(as: Float.self).map { .fixed32($0.bitPattern) }
        default: json.wholeNumber.flatMap(self.value(of:))
        }
    }

    /// Either alphabet is allowed, with or without padding.
    private static func base64(_ text: String) -> [UInt8]? {
        var letters = Array(text.utf8)[...]
        for _ in 0..<2 where letters.last == UInt8(ascii: "=") { letters.removeLast() }
        return Base64.decode(unpadded: letters) ?? Base64.decode(url: letters)
    }
}

extension ExactJSON {
    /// The digits of a number, or of a string that has only the characters of one.
    private var numeral: String? {
        if case .number(let digits) = self { return digits }
        return self.string.flatMap { $0.utf8.allSatisfy { $0.isDigit || "+-.eE".utf8.contains($0) } ? $0 : nil }
    }

    /// A number may be in quotes.
    fileprivate var unquoted: ExactJSON { self.numeral.map(ExactJSON.number) ?? self }

    /// An integer in any notation, such as `1.5e3`. It is computed from the digits, because a Double would round.
    var wholeNumber: Int128? {
        guard let numeral = self.numeral else { return nil }
        if let integer = Int128(numeral) { return integer }
        let halves = numeral.split(maxSplits: 1, omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
        let parts = halves[0].split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard let exponent = halves.count == 2 ? Int32(halves[1]) : 0, parts[0].utf8.last?.isDigit == true else {
            return nil
        }
        let joined: String = parts.joined()
        var digits = joined[...]
        var scale = Int(exponent) - (parts.count == 2 ? parts[1].utf8.count : 0)
        while digits.last == "0" {
            digits.removeLast()
            scale += 1
        }
        if digits.isEmpty || digits == "-" { return 0 }
        guard (0...20).contains(scale) else { return nil }
        return Int128(String(digits) + String(repeating: "0", count: scale))
    }
}
