/// The options of one declaration. Text gives `written`, a descriptor gives `bytes`, and `OptionLinker` the rest.
struct Options: Sendable {
    var written: [Option] = []
    /// An encoded options message of descriptor.proto.
    var bytes: [UInt8] = []
    /// Sorted, with full names and with one spelling for each value.
    var canonical: [Option] = []
    /// `packed` of a field or `allow_alias` of an enum. It is read early, because types depend on it.
    var flag: Bool?

    /// The value of a standard boolean option in text.
    func boolean(_ name: String) -> Bool? { self.written.last { $0.name == [.field(name)] }?.value.boolean }
}

struct Option: Equatable, Sendable {
    /// The parts between the dots. In an aggregate there is one.
    var name: [NamePart]
    var value: OptionValue

    enum NamePart: Equatable {
        case field(String)
        case `extension`(String)
    }

    /// The name outside of an aggregate.
    var nameText: String { self.spelled(open: "(", close: ")") }

    fileprivate func spelled(open: String, close: String) -> String {
        let parts = self.name.map { part in
            switch part {
            case .field(let name): name
            case .extension(let name): open + name + close
            }
        }
        return parts.joined(separator: ".")
    }
}

enum OptionValue: Equatable, Sendable {
    /// An identifier or a number, with its minus sign.
    case word(String)
    case string([UInt8])
    /// A message in Protobuf's text format.
    case aggregate([Option])
    /// It contains no lists.
    case list([OptionValue])

    var text: String {
        switch self {
        case .word(let word): word
        case .string(let bytes): "\"\(Self.escaped(bytes, keepsUnicode: true))\""
        case .list(let values): "[\(values.map(\.text).joined(separator: ", "))]"
        case .aggregate(let members) where members.isEmpty: "{}"
        case .aggregate(let members):
            "{ \(members.map { "\($0.spelled(open: "[", close: "]")): \($0.value.text)" }.joined(separator: ", ")) }"
        }
    }

    static func quoted(_ text: String) -> String { OptionValue.string(Array(text.utf8)).text }

    /// The content of a string literal.
    ///
    /// - Parameter keepsUnicode: whether valid UTF-8 stays as it is.
    static func escaped(_ bytes: [UInt8], keepsUnicode: Bool) -> String {
        let isText = keepsUnicode && String(validating: bytes, as: UTF8.self) != nil
        var result: [UInt8] = []
        for byte in bytes {
            switch byte {
            case 0x22, 0x5C: result += [0x5C, byte]
            case 0x09: result += "\\t".utf8
            case 0x0A: result += "\\n".utf8
            case 0x0D: result += "\\r".utf8
            case 0x20..<0x7F: result.append(byte)
            case 0x80... where isText: result.append(byte)
            default:
                let digits = String(byte, radix: 8)
                result += "\\00".utf8.prefix(4 - digits.utf8.count)
                result += digits.utf8
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// Any spelling of the text format.
    var boolean: Bool? {
        switch self {
        case .word("true"), .word("True"), .word("t"), .word("1"): true
        case .word("false"), .word("False"), .word("f"), .word("0"): false
        default: nil
        }
    }

    /// A decimal, octal or hexadecimal integer.
    var integer: Int128? {
        guard case .word(let word) = self else { return nil }
        let isNegative = word.utf8.first == UInt8(ascii: "-")
        let digits = word.dropFirst(isNegative ? 1 : 0)
        let isHexadecimal = digits.hasPrefix("0x") || digits.hasPrefix("0X")
        let magnitude =
            isHexadecimal ? UInt64(digits.dropFirst(2), radix: 16) : UInt64(digits, radix: digits.first == "0" ? 8 : 10)
        return magnitude.map { isNegative ? -Int128($0) : Int128($0) }
    }

    /// Any number, `inf` or `nan`.
    var double: Double? {
        guard case .word(let word) = self else { return nil }
        // An integer would lose the sign of -0.
        if let integer = self.integer, integer != 0 { return Double(integer) }
        // The text format allows `1.5f`.
        return Double(word) ?? (word.hasSuffix("f") || word.hasSuffix("F") ? Double(word.dropLast()) : nil)
    }
}
