/// The characters of a class, an escape or a literal in a pattern.
struct CodePoints {
    var ranges: [ClosedRange<UInt32>] = []
    /// Escapes such as `\d` and `\p{Lu}`, which mean to RE2 and PCRE2 what they mean in ECMA-262.
    var escapes: [String] = []
    var isInverted = false

    static let last: UInt32 = 0x10FFFF
    static let dot = CodePoints(ranges: [0x0A...0x0A, 0x0D...0x0D, 0x2028...0x2029], isInverted: true)
    /// Source: ECMA-262, "White Space" and "Line Terminators".
    static let space = CodePoints(ranges: [
        0x09...0x0D, 0x20...0x20, 0xA0...0xA0, 0x1680...0x1680, 0x2000...0x200A, 0x2028...0x2029, 0x202F...0x202F,
        0x205F...0x205F, 0x3000...0x3000, 0xFEFF...0xFEFF,
    ])
    /// The gaps of `space`, because an inverted class cannot be a part of another class.
    static let notSpace: CodePoints = {
        let starts: [UInt32] = CodePoints.space.ranges.map { $0.upperBound + 1 }
        let ends: [UInt32] = CodePoints.space.ranges.map { $0.lowerBound - 1 }
        return CodePoints(ranges: zip([0] + starts, ends + [CodePoints.last]).map { $0...$1 })
    }()

    /// No valid text has a surrogate, and PCRE2 refuses surrogates in a pattern.
    private static let scalars: [ClosedRange<UInt32>] = [0...0xD7FF, 0xE000...CodePoints.last]

    /// PCRE2 knows the general categories only by their short names.
    private static let categories: [String: String] = [
        "Letter": "L", "Cased_Letter": "L&", "LC": "L&", "Uppercase_Letter": "Lu", "Lowercase_Letter": "Ll",
        "Titlecase_Letter": "Lt", "Modifier_Letter": "Lm", "Other_Letter": "Lo", "Mark": "M", "Combining_Mark": "M",
        "Nonspacing_Mark": "Mn", "Spacing_Mark": "Mc", "Enclosing_Mark": "Me", "Number": "N", "Decimal_Number": "Nd",
        "digit": "Nd", "Letter_Number": "Nl", "Other_Number": "No", "Punctuation": "P", "punct": "P",
        "Connector_Punctuation": "Pc", "Dash_Punctuation": "Pd", "Open_Punctuation": "Ps", "Close_Punctuation": "Pe",
        "Initial_Punctuation": "Pi", "Final_Punctuation": "Pf", "Other_Punctuation": "Po", "Symbol": "S",
        "Math_Symbol": "Sm", "Currency_Symbol": "Sc", "Modifier_Symbol": "Sk", "Other_Symbol": "So", "Separator": "Z",
        "Space_Separator": "Zs", "Line_Separator": "Zl", "Paragraph_Separator": "Zp", "Other": "C", "Control": "Cc",
        "cntrl": "Cc", "Format": "Cf", "Surrogate": "Cs", "Private_Use": "Co", "Unassigned": "Cn", "Assigned": "^Cn",
    ]

    static func only(_ value: UInt32) -> CodePoints { CodePoints(ranges: [value...value]) }

    /// The class `\p{name}` or `\P{name}`. The engines check the name.
    static func property(_ name: String, letter: Unicode.Scalar) -> CodePoints {
        let prefix = ["General_Category=", "gc="].first { name.hasPrefix($0) } ?? ""
        let value = String(name.dropFirst(prefix.count))
        return CodePoints(escapes: ["\\\(letter){\(Self.categories[value] ?? value)}"])
    }

    /// Nil unless this is one character.
    var single: UInt32? {
        guard self.ranges.count == 1, self.ranges[0].count == 1, self.escapes.isEmpty, !self.isInverted else {
            return nil
        }
        return self.ranges[0].lowerBound
    }

    /// In the syntax of both RE2 and PCRE2.
    var text: String {
        if let single = self.single, Unicode.Scalar(single) != nil { return Self.literal(single) }
        var members = self.escapes.joined()
        for range in self.ranges {
            for valid in Self.scalars where valid.overlaps(range) {
                let part = range.clamped(to: valid)
                members += Self.literal(part.lowerBound)
                if part.count > 1 { members += "-" + Self.literal(part.upperBound) }
            }
        }
        // The engines have no empty class.
        if members.isEmpty { return CodePoints(ranges: Self.scalars, isInverted: !self.isInverted).text }
        return self.isInverted ? "[^\(members)]" : "[\(members)]"
    }

    /// A character that probably belongs to the class.
    var sample: Unicode.Scalar {
        if !self.isInverted, let escape = self.escapes.first {
            return escape == #"\d"# ? "0" : escape == #"\W"# ? "-" : escape == #"\p{Lu}"# ? "A" : "a"
        }
        let plain = "aA0- ".unicodeScalars.first { scalar in
            self.ranges.contains { $0.contains(scalar.value) } != self.isInverted
        }
        return plain ?? self.ranges.first.flatMap { Unicode.Scalar($0.lowerBound) } ?? "a"
    }

    /// - Parameter other: not inverted.
    mutating func add(_ other: CodePoints) {
        self.ranges += other.ranges
        self.escapes += other.escapes
    }

    /// It avoids braces, which `RegularExpression` counts as repetitions.
    private static func literal(_ value: UInt32) -> String {
        if let scalar = Unicode.Scalar(value), !scalar.isASCII || scalar.isASCIIAlphanumeric { return String(scalar) }
        return (value < 0x10 ? "\\x0" : "\\x") + String(value, radix: 16)
    }
}

extension Unicode.Scalar {
    var isASCIIDigit: Bool { self.value &- 0x30 < 10 }

    var isASCIILetter: Bool { (self.value | 0x20) &- 0x61 < 26 }

    var isASCIIAlphanumeric: Bool { self.isASCIIDigit || self.isASCIILetter }
}
