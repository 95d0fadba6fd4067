/// A set of characters in the syntax of PCRE2.
enum CharacterClass {
    /// What stands between the brackets of a class.
    case members(String)
    /// An expression that matches one character.
    case expression(String)

    var text: String {
        switch self {
        case .members(let members): "[\(members)]"
        case .expression(let expression): expression
        }
    }

    var inverted: CharacterClass {
        switch self {
        case .members(let members): .expression("[^\(members)]")
        case .expression(let expression): .expression("(?:(?!\(expression))(?s:.))")
        }
    }

    func union(_ other: CharacterClass) -> CharacterClass {
        if case .members(let own) = self, case .members(let others) = other { return .members(own + others) }
        // Atomic, so that a character of both sets is not tried twice.
        return .expression("(?>\(self.text)|\(other.text))")
    }

    func intersection(_ other: CharacterClass) -> CharacterClass { .expression("(?:(?=\(self.text))\(other.text))") }

    /// The characters of a range. With `foldsASCII`, ASCII letters match in both cases.
    static func range(_ range: ClosedRange<UInt32>, foldsASCII: Bool) -> CharacterClass {
        func text(_ lower: UInt32, _ upper: UInt32) -> String {
            let first = "\\x{\(String(lower, radix: 16))}"
            return lower == upper ? first : "\(first)-\\x{\(String(upper, radix: 16))}"
        }
        var members = text(range.lowerBound, range.upperBound)
        for letters in [0x41...0x5a, 0x61...0x7a] as [ClosedRange<UInt32>] where foldsASCII && range.overlaps(letters) {
            let both = range.clamped(to: letters)
            members += text(both.lowerBound ^ 0x20, both.upperBound ^ 0x20)
        }
        return .members(members)
    }
}

// MARK: Named classes

extension CharacterClass {
    private static let unicodeWord = #"\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\x{200c}\x{200d}"#
    private static let cased = #"\p{Lowercase}\p{Uppercase}\p{Lt}"#

    /// The class of an escape such as `\d` in lower case; nil for other letters.
    static func escaped(_ letter: Unicode.Scalar, isUnicode: Bool) -> CharacterClass? {
        switch letter {
        case "d": .members(isUnicode ? #"\p{Nd}"# : "0-9")
        case "s": .members(isUnicode ? #"\p{White_Space}"# : #"\x{20}\x{9}-\x{d}"#)
        case "w": .members(isUnicode ? Self.unicodeWord : "a-zA-Z0-9_")
        case "h": .members(#"\h"#)
        case "v": .members(#"\v"#)
        default: nil
        }
    }

    /// The characters between which and all others `\b` matches. Unlike `\w`, they include all letters and digits.
    static func word(isUnicode: Bool) -> CharacterClass {
        .members(isUnicode ? Self.unicodeWord : #"\p{L}\p{Nd}\p{Mn}_"#)
    }

    private static let posix: [String: String] = [
        "ASCII": #"\x{0}-\x{7f}"#, "Alnum": "a-zA-Z0-9", "Alpha": "a-zA-Z", "Blank": #"\x{20}\x{9}"#,
        "Cntrl": #"\x{0}-\x{1f}\x{7f}"#, "Digit": "0-9", "Graph": #"\x{21}-\x{7e}"#, "Lower": "a-z",
        "Print": #"\x{20}-\x{7e}"#, "Punct": #"\x{21}-\x{2f}\x{3a}-\x{40}\x{5b}-\x{60}\x{7b}-\x{7e}"#,
        "Space": #"\x{20}\x{9}-\x{d}"#, "Upper": "A-Z", "XDigit": "0-9a-fA-F",
    ]

    /// The names after `Is` in upper case, and the meaning of the POSIX names with the flag `U`.
    private static let unicode: [String: String] = [
        "ALPHA": #"\p{Alphabetic}"#, "ALPHABETIC": #"\p{Alphabetic}"#, "ALNUM": #"\p{Alphabetic}\p{Nd}"#,
        "ASCII": #"\x{0}-\x{7f}"#, "BLANK": #"\p{Zs}\x{9}"#, "CNTRL": #"\p{Cc}"#, "CONTROL": #"\p{Cc}"#,
        "DIGIT": #"\p{Nd}"#, "IDEOGRAPHIC": #"\p{Ideographic}"#, "LETTER": #"\p{L}"#, "LOWER": #"\p{Lowercase}"#,
        "LOWERCASE": #"\p{Lowercase}"#, "PUNCT": #"\p{P}"#, "PUNCTUATION": #"\p{P}"#, "SPACE": #"\p{White_Space}"#,
        "TITLECASE": #"\p{Lt}"#, "UPPER": #"\p{Uppercase}"#, "UPPERCASE": #"\p{Uppercase}"#,
        "WHITESPACE": #"\p{White_Space}"#, "WHITE_SPACE": #"\p{White_Space}"#, "WORD": Self.unicodeWord,
    ]

    private static let others: [String: String] = [
        "LC": #"\p{Lu}\p{Ll}\p{Lt}"#, "LD": #"\p{L}\p{Nd}"#, "L1": #"\x{0}-\x{ff}"#,
        "javaAlphabetic": #"\p{Alphabetic}"#, "javaDigit": #"\p{Nd}"#, "javaLetter": #"\p{L}"#,
        "javaLetterOrDigit": #"\p{L}\p{Nd}"#, "javaLowerCase": #"\p{Lowercase}"#, "javaSpaceChar": #"\p{Z}"#,
        "javaUpperCase": #"\p{Uppercase}"#,
    ]

    /// The class `\p{name}`; nil if it is unknown. PCRE2 checks the names of categories and scripts.
    static func named(_ name: String, isUnicode: Bool, ignoresCase: Bool) -> CharacterClass? {
        guard let members = Self.members(named: name, isUnicode: isUnicode) else { return nil }
        guard ignoresCase else { return .members(members) }
        switch members {
        case "a-z", "A-Z": return .members("a-zA-Z")
        case #"\p{Lu}"#, #"\p{Ll}"#, #"\p{Lt}"#: return .members(#"\p{Lu}\p{Ll}\p{Lt}"#)
        case #"\p{Lowercase}"#, #"\p{Uppercase}"#: return .members(Self.cased)
        default: return .members(members)
        }
    }

    private static func members(named name: String, isUnicode: Bool) -> String? {
        func category(_ name: String) -> String? {
            let isCategory =
                name.count <= 2 && name.first.map("CLMNPSZ".contains) == true
                && name.dropFirst().allSatisfy { ("a"..."z").contains($0) }
            return Self.others[name] ?? (isCategory ? "\\p{\(name)}" : nil)
        }
        func script(_ name: String) -> String? {
            name.allSatisfy { $0.isASCII && ($0.isLetter || $0 == "_") } ? "\\p{sc:\(name)}" : nil
        }
        let sides = name.split(separator: "=", maxSplits: 1).map(String.init)
        if sides.count == 2 {
            let kind = sides[0].lowercased()
            if kind == "sc" || kind == "script" { return script(sides[1]) }
            return kind == "gc" || kind == "general_category" ? category(sides[1]) : nil
        }
        if name.hasPrefix("Is") {
            let rest = String(name.dropFirst(2))
            return Self.unicode[rest.uppercased()] ?? category(rest) ?? script(rest)
        }
        if let ascii = Self.posix[name] { return isUnicode ? Self.unicode[name.uppercased()] : ascii }
        return category(name)
    }
}
