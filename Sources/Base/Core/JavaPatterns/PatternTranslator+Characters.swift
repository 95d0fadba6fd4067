extension PatternTranslator {
    /// Java ignores the case of other letters than those of ASCII only with both flags.
    private var foldsUnicode: Bool { self.flags.contains("i") && self.flags.contains("u") }

    func characters(_ range: ClosedRange<UInt32>) -> CharacterClass {
        .range(range, foldsASCII: self.flags.contains("i"))
    }

    func part(_ characters: CharacterClass) -> Part {
        Part(fixed: self.foldsUnicode ? "(?i:\(characters.text))" : characters.text)
    }

    /// Reads a class after its `[`. It may contain other classes, and `&&` for an intersection.
    mutating func bracketedClass() throws(PatternError) -> CharacterClass {
        try self.enter()
        defer { self.leave() }
        let isInverted = self.skip("^")
        var left: CharacterClass?
        var right: CharacterClass?
        while let next = self.peek() {
            let both = right.map { left?.intersection($0) ?? $0 } ?? left
            // The first character of a class may be a closing bracket.
            if next == "]", let both {
                self.rest.removeFirst()
                return isInverted ? both.inverted : both
            }
            if self.skip("&&") {
                (left, right) = (both, nil)
            } else {
                let member = self.skip("[") ? try self.bracketedClass() : try self.member()
                right = right?.union(member) ?? member
            }
        }
        throw PatternError("a ] is missing")
    }

    /// Reads a character, a range or a named class. A hyphen after a named class is a character.
    private mutating func member() throws(PatternError) -> CharacterClass {
        let start = self.rest
        if self.skip("\\"), let named = try self.escapedClass() { return named }
        self.rest = start
        let first = try self.character()
        guard self.peek() == "-", let next = self.rest.dropFirst().first, next != "]", next != "[" else {
            return self.characters(first...first)
        }
        self.rest.removeFirst()
        let last = try self.character()
        guard first <= last else { throw PatternError("a range of characters ends before its start") }
        return self.characters(first...last)
    }

    private mutating func character() throws(PatternError) -> UInt32 {
        guard let next = self.peek() else { throw PatternError("a ] is missing") }
        self.rest.removeFirst()
        return next == "\\" ? try self.escapedCharacter() : next.value
    }

    /// Reads a class such as `\d` or `\p{L}` after its backslash. Returns nil and reads nothing for other escapes.
    mutating func escapedClass() throws(PatternError) -> CharacterClass? {
        guard let letter = self.rest.first, letter.isASCII, letter.properties.isAlphabetic else { return nil }
        let lower = Unicode.Scalar(UInt8(letter.value) | 0x20)
        let isUnicode = self.flags.contains("U")
        guard lower == "p" else {
            guard let named = CharacterClass.escaped(lower, isUnicode: isUnicode) else { return nil }
            self.rest.removeFirst()
            return letter == lower ? named : named.inverted
        }
        self.rest.removeFirst()
        let name = self.skip("{") ? try self.text(upTo: "}") : self.rest.popFirst().map { String($0) } ?? ""
        guard let named = CharacterClass.named(name, isUnicode: isUnicode, ignoresCase: self.flags.contains("i")) else {
            throw PatternError("\\p{\(name)} is not supported")
        }
        return letter == lower ? named : named.inverted
    }

    /// Reads a character after its backslash, and returns its code point.
    mutating func escapedCharacter() throws(PatternError) -> UInt32 {
        guard let letter = self.rest.popFirst() else { throw PatternError("the pattern ends with a backslash") }
        switch letter {
        case "a": return 0x07
        case "e": return 0x1b
        case "f": return 0x0c
        case "n": return 0x0a
        case "r": return 0x0d
        case "t": return 0x09
        case "c":
            guard let next = self.rest.popFirst() else { throw PatternError("the pattern ends with \\c") }
            return next.value ^ 0x40
        case "0": return try self.number(radix: 8, digits: 1...((self.rest.first ?? "7") <= "3" ? 3 : 2))
        case "x":
            guard self.skip("{") else { return try self.number(radix: 16, digits: 2...2) }
            let value = try self.number(radix: 16, digits: 1...7)
            guard self.skip("}") else { throw PatternError("a } is missing") }
            return value
        case "u":
            let high = try self.number(radix: 16, digits: 4...4)
            guard (0xd800...0xdbff).contains(high), self.skip("\\u") else { return high }
            let low = try self.number(radix: 16, digits: 4...4)
            return (0xdc00...0xdfff).contains(low) ? 0x10000 + (high & 0x3ff) << 10 + (low & 0x3ff) : high
        case "a"..."z", "A"..."Z", "1"..."9": throw PatternError("\\\(letter) is not supported here")
        default: return letter.value
        }
    }

    private mutating func number(radix: Int, digits: ClosedRange<Int>) throws(PatternError) -> UInt32 {
        let text = self.rest.prefix(digits.upperBound).prefix { UInt8(String($0), radix: radix) != nil }
        guard digits.contains(text.count), let value = UInt32(String(String.UnicodeScalarView(text)), radix: radix)
        else { throw PatternError("an escape lacks digits") }
        self.rest.removeFirst(text.count)
        return value
    }
}
