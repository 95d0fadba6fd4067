/// Rewrites a pattern of Java as one of PCRE2 with the same meaning. Group 1 of Java gets the name `g1`.
///
/// The result contains no flags of the pattern: the translator applies them to each character, class and anchor.
struct PatternTranslator {
    /// A translated part of the pattern.
    struct Part {
        var text: String
        /// The same as alternatives of fixed lengths, which PCRE2 requires in a lookbehind. Nil if there are too many,
        /// or if the part has a group that captures.
        var variants: [String]?

        private static let variantBytesMax = 16 * 1024

        init(_ text: String, variants: [String]?) {
            self.text = text
            self.variants = variants.flatMap { Self.size(of: $0) <= Self.variantBytesMax ? $0 : nil }
        }

        init(fixed text: String) { self.init(text, variants: [text]) }

        func followed(by next: Part) -> Part {
            guard let own = self.variants, let others = next.variants,
                Self.size(of: own) * others.count + Self.size(of: others) * own.count <= Self.variantBytesMax
            else { return Part(self.text + next.text, variants: nil) }
            return Part(self.text + next.text, variants: own.flatMap { first in others.map { first + $0 } })
        }

        private static func size(of variants: [String]) -> Int { variants.reduce(0) { $0 + $1.utf8.count + 1 } }
    }

    var rest: ArraySlice<Unicode.Scalar>
    /// The letters of the flags in effect, as in `(?i)`.
    var flags: Set<Unicode.Scalar> = []
    private(set) var groupCount = 0
    private(set) var groupNumbers: [String: Int] = [:]
    /// The number of groups that the translation has added.
    private(set) var addedGroupCount = 0
    private var depth = 0

    /// Limits the recursion of the translator.
    private static let depthMax = 40
    /// Far more than any rule has. The time of a translation grows with the square of the length.
    private static let lengthMax = 16 * 1024
    /// The longest repetition that is expanded into variants.
    private static let expansionMax = 256

    /// Replaces what stands between `\Q` and `\E` by escapes.
    init(_ pattern: String) {
        var scalars: [Unicode.Scalar] = []
        var rest = Array(pattern.unicodeScalars)[...]
        var isQuoted = false
        while let scalar = rest.popFirst() {
            if scalar == "\\", rest.first == (isQuoted ? "E" : "Q") {
                isQuoted.toggle()
                rest.removeFirst()
            } else if isQuoted {
                scalars += "\\x{\(String(scalar.value, radix: 16))}".unicodeScalars
            } else {
                scalars.append(scalar)
                if scalar == "\\", let escaped = rest.popFirst() { scalars.append(escaped) }
            }
        }
        self.rest = scalars[...]
    }

    mutating func translate() throws(PatternError) -> String {
        guard self.rest.count <= Self.lengthMax else { throw PatternError("the pattern is too long") }
        let part = try self.alternatives()
        guard self.rest.isEmpty else { throw PatternError("a ) has no (") }
        return part.text
    }

    // MARK: Reading

    /// The next character that is not part of a comment.
    mutating func peek() -> Unicode.Scalar? {
        while self.flags.contains("x"), let next = self.rest.first {
            if next == "#" {
                self.rest = self.rest.drop { $0 != "\n" && $0 != "\r" }
            } else if next == " " || (9...13).contains(next.value) {
                self.rest.removeFirst()
            } else {
                break
            }
        }
        return self.rest.first
    }

    mutating func skip(_ text: String) -> Bool {
        guard self.rest.starts(with: text.unicodeScalars) else { return false }
        self.rest.removeFirst(text.unicodeScalars.count)
        return true
    }

    /// Removes and returns the text up to `end`, which is removed too.
    mutating func text(upTo end: Unicode.Scalar) throws(PatternError) -> String {
        guard let index = self.rest.firstIndex(of: end) else { throw PatternError("a \(end) is missing") }
        defer { self.rest = self.rest[index...].dropFirst() }
        return String(String.UnicodeScalarView(self.rest[..<index]))
    }

    /// Call it when a group or a class begins, and `leave` when it ends.
    mutating func enter() throws(PatternError) {
        self.depth += 1
        guard self.depth <= Self.depthMax else { throw PatternError("the pattern is nested too deeply") }
    }

    mutating func leave() { self.depth -= 1 }

    // MARK: Structure

    private mutating func alternatives() throws(PatternError) -> Part {
        var whole = try self.sequence()
        while self.skip("|") {
            let next = try self.sequence()
            whole = Part(
                "\(whole.text)|\(next.text)", variants: whole.variants.flatMap { own in next.variants.map { own + $0 } }
            )
        }
        return whole
    }

    private mutating func sequence() throws(PatternError) -> Part {
        var whole = Part(fixed: "")
        while let next = self.peek(), next != "|", next != ")" {
            self.rest.removeFirst()
            if let part = try self.atom(next) { whole = whole.followed(by: try self.repeated(part)) }
        }
        return whole
    }

    /// Returns nil for flags without a group.
    private mutating func atom(_ first: Unicode.Scalar) throws(PatternError) -> Part? {
        switch first {
        case "(": return try self.group()
        case "[": return self.part(try self.bracketedClass())
        case "\\": return try self.escape()
        case ".": return Part(fixed: self.flags.contains("s") ? "(?s:.)" : self.lineEnds.inverted.text)
        case "^":
            guard self.flags.contains("m") else { return Part(fixed: #"\A"#) }
            return Part(fixed: "(?:\\A|(?<=\(self.lineEnds.text)))\(self.notWithinLineEnd)(?!\\z)")
        case "$":
            guard self.flags.contains("m") else { return Part(fixed: self.endOfLastLine) }
            return Part(fixed: "(?=\(self.lineEnds.text)|\\z)\(self.notWithinLineEnd)")
        case "*", "+", "?", "{": throw PatternError("a \(first) follows nothing that it can repeat")
        default: return self.part(self.characters(first.value...first.value))
        }
    }

    private mutating func repeated(_ part: Part) throws(PatternError) -> Part {
        guard let sign = self.peek(), "*+?{".unicodeScalars.contains(sign) else { return part }
        self.rest.removeFirst()
        var (least, most): (Int, Int?) = (sign == "+" ? 1 : 0, sign == "?" ? 1 : nil)
        if sign == "{" {
            let bounds = try self.text(upTo: "}").split(separator: ",", omittingEmptySubsequences: false)
            let numbers = bounds.map { $0.allSatisfy(\.isNumber) ? UInt16($0).map(Int.init) : nil }
            guard bounds.count <= 2, let first = numbers[0], bounds.last == "" || (numbers.last ?? nil) ?? -1 >= first
            else { throw PatternError("a repetition must be {n}, {n,} or {n,m}") }
            (least, most) = (first, numbers.last ?? nil)
        }
        let manner = self.peek() == nil ? "" : self.skip("?") ? "?" : self.skip("+") ? "+" : ""
        let text = "(?:\(part.text)){\(least),\(most.map(String.init) ?? "")}\(manner)"
        guard let most, most <= Self.expansionMax, manner != "+", let once = part.variants else {
            return Part(text, variants: nil)
        }
        if once.count == 1 { return Part(text, variants: (least...most).map { "(?:\(once[0])){\($0)}" }) }
        var variants: [String] = []
        var several = Part(fixed: "")
        for count in 0...most {
            guard let more = several.variants else { return Part(text, variants: nil) }
            if count >= least { variants += more }
            several = several.followed(by: Part("", variants: once))
        }
        return Part(text, variants: variants)
    }

    private mutating func group() throws(PatternError) -> Part? {
        let outerFlags = self.flags
        var opening = "("
        if let kind = ["?=", "?!", "?<=", "?<!", "?>"].first(where: { self.skip($0) }) {
            opening += kind
        } else if self.skip("?<") {
            let name = try self.text(upTo: ">")
            guard name.first?.isLetter == true, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) }),
                self.groupNumbers.updateValue(self.groupCount + 1, forKey: name) == nil
            else { throw PatternError("the name of a group must be unique and consist of letters and digits") }
        } else if self.skip("?") {
            self.readFlags()
            if self.skip(")") { return nil }
            guard self.skip(":") else { throw PatternError("(? is followed by an unknown flag") }
            opening += "?:"
        }
        if opening == "(" {
            self.groupCount += 1
            opening += "?<g\(self.groupCount)>"
        }
        let before = (self.groupCount, self.addedGroupCount)
        try self.enter()
        let inner = try self.alternatives()
        self.leave()
        guard self.skip(")") else { throw PatternError("a ) is missing") }
        self.flags = outerFlags
        let text = "\(opening)\(inner.text))"
        switch opening {
        case "(?:": return Part(text, variants: inner.variants)
        case "(?=", "(?!":
            return Part(text, variants: before == (self.groupCount, self.addedGroupCount) ? [text] : nil)
        case "(?<=", "(?<!":
            if let variants = inner.variants { return Part(fixed: "\(opening)\(variants.joined(separator: "|")))") }
            // PCRE2 accepts a lookbehind with groups only if its length is fixed.
            guard before.0 == self.groupCount else { return Part(text, variants: nil) }
            return Part("(?\(opening == "(?<=" ? "=" : "!")\(self.lookbehind(ofAnyLength: inner.text)))", variants: nil)
        default: return Part(text, variants: nil)
        }
    }

    /// Remembers the rest of the text, and steps back by recursion until `pattern` matches up to that rest.
    private mutating func lookbehind(ofAnyLength pattern: String) -> String {
        self.addedGroupCount += 2
        let (rest, step) = ("rest\(self.addedGroupCount)", "step\(self.addedGroupCount)")
        return "(?=(?<\(rest)>(?s:.*)))(?<\(step)>(?=(?:\(pattern))\\k<\(rest)>\\z)|(?<=(?=(?&\(step)))(?s:.)))"
    }

    private mutating func readFlags() {
        var isOn = true
        while let flag = self.rest.first, "idmsuxU".unicodeScalars.contains(flag) || (flag == "-" && isOn) {
            self.rest.removeFirst()
            if flag == "-" { isOn = false }
            let changed: [Unicode.Scalar] = flag == "U" ? ["U", "u"] : [flag]
            if isOn { self.flags.formUnion(changed) } else { self.flags.subtract(changed) }
        }
    }

    // MARK: Anchors and references

    private var lineEnds: CharacterClass {
        .members(self.flags.contains("d") ? #"\n"# : #"\n\r\x{85}\x{2028}\x{2029}"#)
    }

    private var notWithinLineEnd: String { self.flags.contains("d") ? "" : #"(?!(?<=\r)\n)"# }

    private var endOfLastLine: String {
        "(?=(?:\(self.flags.contains("d") ? "" : #"\r\n|"#)\(self.lineEnds.text))?\\z)\(self.notWithinLineEnd)"
    }

    private mutating func escape() throws(PatternError) -> Part {
        let word = CharacterClass.word(isUnicode: self.flags.contains("U")).text
        let boundary = "(?<=\(word))(?!\(word))|(?<!\(word))(?=\(word))"
        if self.skip("b") { return Part(fixed: "(?=\(boundary))") }
        if self.skip("B") { return Part(fixed: "(?!\(boundary))") }
        if self.skip("A") { return Part(fixed: #"\A"#) }
        if self.skip("z") { return Part(fixed: #"\z"#) }
        if self.skip("Z") { return Part(fixed: self.endOfLastLine) }
        if self.skip("R") { return Part(#"(?:\r\n|\v)"#, variants: [#"\r\n"#, #"\v"#]) }
        if self.skip("X") { return Part(#"\X"#, variants: nil) }
        if let group = try self.referredGroup() {
            return Part("(?\(self.flags.contains("i") ? "i" : ""):\\k<g\(group)>)", variants: nil)
        }
        if let named = try self.escapedClass() { return self.part(named) }
        let value = try self.escapedCharacter()
        return self.part(self.characters(value...value))
    }

    private mutating func referredGroup() throws(PatternError) -> Int? {
        if self.skip("k<") {
            let name = try self.text(upTo: ">")
            guard let number = self.groupNumbers[name] else { throw PatternError("there is no group \(name)") }
            return number
        }
        guard var number = self.rest.first.flatMap({ Int(String($0)) }), number > 0 else { return nil }
        self.rest.removeFirst()
        while let digit = self.rest.first.flatMap({ Int(String($0)) }), number * 10 + digit <= self.groupCount {
            number = number * 10 + digit
            self.rest.removeFirst()
        }
        return number
    }
}
