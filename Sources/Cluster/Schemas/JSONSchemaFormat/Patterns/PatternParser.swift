import Core

/// Reads a regular expression with the flag `u`, as JSON Schema recommends. Like a browser without the flag, it takes
/// stray brackets and escaped punctuation as literals. Each function returns nil for invalid syntax.
///
/// Confluent's serializers use Java's patterns, so it also reads `(?i)`, possessive repetitions and atomic groups.
///
/// Source: ECMA-262, 2024 edition, sections 22.2.1 and B.1.2.
struct PatternParser {
    /// Whether the pattern has a construct that RE2 lacks, or for which it builds a large program.
    private(set) var prefersBacktracking = false
    /// The most characters that a repetition or a backreference reads before it fails.
    private(set) var itemLengthMax = 0
    private var rest: ArraySlice<Unicode.Scalar>
    /// The engines allow fewer characters in the name of a group, so each name is replaced by a number.
    private var groupNumbers: [ExactText: Int] = [:]

    /// Limits the tree. Neither engine compiles more literal characters.
    private static let lengthMax = 40_000
    /// RE2 copies a part for each repetition, and PCRE2 counts.
    private static let copiesMax = 255

    init(_ pattern: String) { self.rest = ArraySlice(pattern.unicodeScalars.prefix(Self.lengthMax + 1)) }

    mutating func parse() -> PatternTree? {
        guard self.rest.count <= Self.lengthMax, let tree = self.alternatives(depth: 0) else { return nil }
        return self.rest.isEmpty ? tree : nil
    }

    private mutating func alternatives(depth: Int) -> PatternTree? {
        guard depth <= SchemaLimits.depthMax else { return nil }
        var branches: [[PatternTree]] = []
        repeat {
            var terms: [PatternTree] = []
            while let next = self.rest.first, next != "|", next != ")" {
                guard let term = self.term(depth: depth) else { return nil }
                terms.append(term)
            }
            branches.append(terms)
        } while self.skip("|")
        return .alternatives(branches)
    }

    private mutating func term(depth: Int) -> PatternTree? {
        if let mark = self.skip(oneOf: ["^", "$", #"\b"#, #"\B"#, "(?i)"]) {
            // RE2 finds `\B` between the bytes of a character.
            if mark == #"\B"# { self.prefersBacktracking = true }
            return .verbatim(mark)
        }
        guard self.repetition() == nil, let atom = self.atom(depth: depth) else { return nil }
        guard var repetition = self.repetition() else { return atom }
        if let mode = self.skip(oneOf: ["?", "+"]) {
            repetition.text += mode
            if mode == "+" { self.prefersBacktracking = true }
        }
        if (repetition.most ?? repetition.least) > Self.copiesMax { self.prefersBacktracking = true }
        self.itemLengthMax = max(self.itemLengthMax, repetition.least)
        return .repeated(atom, repetition)
    }

    /// Reads nothing unless a repetition follows.
    private mutating func repetition() -> PatternTree.Repetition? {
        if let sign = self.skip(oneOf: ["*", "+", "?"]) {
            return PatternTree.Repetition(least: sign == "+" ? 1 : 0, most: sign == "?" ? 1 : nil, text: sign)
        }
        let start = self.rest
        if self.skip("{"), let least = self.number() {
            let most = self.skip(",") ? self.number() : least
            let text = "{\(least),\(most?.description ?? "")}"
            if self.skip("}") { return PatternTree.Repetition(least: least, most: most, text: text) }
        }
        self.rest = start
        return nil
    }

    private mutating func atom(depth: Int) -> PatternTree? {
        if self.skip("(") { return self.group(depth: depth) }
        if self.skip(".") { return .character(.dot) }
        if self.skip(#"\k<"#) {
            guard let name = self.groupName() else { return nil }
            return self.backreference(to: name)
        }
        if self.rest.first == "\\", let digit = self.rest.dropFirst().first, digit.isASCIIDigit, digit != "0" {
            self.rest.removeFirst()
            guard let number = self.number() else { return nil }
            return self.backreference(to: String(number))
        }
        let codePoints = self.skip("[") ? self.bracketedClass() : self.character()
        return codePoints.map { .character($0) }
    }

    // MARK: - Groups

    private mutating func group(depth: Int) -> PatternTree? {
        let lookaround = self.skip(oneOf: ["?=", "?!", "?<=", "?<!"])
        var kind = lookaround ?? self.skip(oneOf: ["?:", "?i:", "?>"]) ?? ""
        if kind == "?>" { self.prefersBacktracking = true }
        if kind.isEmpty, self.skip("?<") {
            guard let name = self.groupName() else { return nil }
            kind = "?P<\(name)>"
        }
        guard let inner = self.alternatives(depth: depth + 1), self.skip(")") else { return nil }
        guard lookaround != nil else { return .group(opening: "(" + kind, inner) }
        self.prefersBacktracking = true
        return .lookaround(opening: "(" + kind, inner)
    }

    private mutating func groupName() -> String? {
        let name = ExactText(self.take { $0.properties.isIDContinue || $0 == "$" })
        guard !name.text.isEmpty, self.skip(">") else { return nil }
        let number = self.groupNumbers[name] ?? self.groupNumbers.count
        self.groupNumbers[name] = number
        return "n\(number)"
    }

    private mutating func backreference(to group: String) -> PatternTree {
        self.prefersBacktracking = true
        self.itemLengthMax = .max
        return .verbatim("\\g{\(group)}")
    }

    // MARK: - Characters

    private mutating func bracketedClass() -> CodePoints? {
        var members = CodePoints(isInverted: self.skip("^"))
        while !self.skip("]") {
            guard !self.isAtPOSIXClass, let first = self.character() else { return nil }
            guard self.rest.dropFirst().first != "]", self.skip("-") else {
                members.add(first)
                continue
            }
            guard let last = self.character() else { return nil }
            if let lower = first.single, let upper = last.single {
                guard lower <= upper else { return nil }
                members.ranges.append(lower...upper)
            } else {
                for part in [first, .only(0x2D), last] { members.add(part) }
            }
        }
        return members
    }

    /// The author of `[[:alpha:]]` does not mean a class that is followed by a bracket.
    private var isAtPOSIXClass: Bool {
        guard self.rest.starts(with: "[:".unicodeScalars) else { return false }
        return self.rest.dropFirst(2).drop { $0.isASCIILetter || $0 == "^" }.starts(with: ":]".unicodeScalars)
    }

    private mutating func character() -> CodePoints? {
        let isEscaped = self.skip("\\")
        guard let letter = self.rest.popFirst() else { return nil }
        guard isEscaped, letter.isASCIIAlphanumeric else { return .only(letter.value) }
        switch letter {
        case "d", "D", "w", "W": return CodePoints(escapes: ["\\\(letter)"])
        case "s": return .space
        case "S": return .notSpace
        case "p", "P":
            guard self.skip("{") else { return nil }
            let name = self.take { $0.isASCIIAlphanumeric || $0 == "_" || $0 == "=" }
            self.prefersBacktracking = true
            return self.skip("}") ? CodePoints.property(name, letter: letter) : nil
        default: return self.escapedCodePoint(letter).map(CodePoints.only)
        }
    }

    private mutating func escapedCodePoint(_ letter: Unicode.Scalar) -> UInt32? {
        switch letter {
        case "b": return 0x08
        case "t": return 0x09
        case "n": return 0x0A
        case "v": return 0x0B
        case "f": return 0x0C
        case "r": return 0x0D
        case "0": return self.rest.first?.isASCIIDigit == true ? nil : 0
        case "c": return self.rest.popFirst().flatMap { $0.isASCIILetter ? $0.value % 32 : nil }
        case "x": return self.hexadecimal(digits: 2...2)
        case "u": return self.unicodeEscape()
        default: return nil
        }
    }

    private mutating func unicodeEscape() -> UInt32? {
        if self.skip("{") {
            guard let value = self.hexadecimal(digits: 1...8), value <= CodePoints.last else { return nil }
            return self.skip("}") ? value : nil
        }
        guard let high = self.hexadecimal(digits: 4...4) else { return nil }
        let afterHigh = self.rest
        guard (0xD800..<0xDC00).contains(high), self.skip("\\u"), let low = self.hexadecimal(digits: 4...4),
            (0xDC00..<0xE000).contains(low)
        else {
            self.rest = afterHigh
            return high
        }
        let offset: UInt32 = (high & 0x3FF) << 10 | (low & 0x3FF)
        return 0x10000 + offset
    }

    // MARK: - Scanning

    private mutating func hexadecimal(digits: ClosedRange<Int>) -> UInt32? {
        let text = self.take(atMost: digits.upperBound) { $0.properties.isASCIIHexDigit }
        return digits.contains(text.utf8.count) ? UInt32(text, radix: 16) : nil
    }

    /// A huge number is cut to a number that both engines refuse. RE2 would take ten digits as literal text.
    private mutating func number() -> Int? {
        let digits = self.take { $0.isASCIIDigit }
        return digits.isEmpty ? nil : min(Int(digits) ?? .max, 1_000_000)
    }

    private mutating func take(atMost count: Int = .max, while isTaken: (Unicode.Scalar) -> Bool) -> String {
        let taken = self.rest.prefix(min(count, self.rest.count)).prefix(while: isTaken)
        self.rest = self.rest.dropFirst(taken.count)
        return String(String.UnicodeScalarView(taken))
    }

    private mutating func skip(_ text: String) -> Bool {
        guard self.rest.starts(with: text.unicodeScalars) else { return false }
        self.rest = self.rest.dropFirst(text.unicodeScalars.count)
        return true
    }

    private mutating func skip(oneOf texts: [String]) -> String? { texts.first { self.skip($0) } }
}
