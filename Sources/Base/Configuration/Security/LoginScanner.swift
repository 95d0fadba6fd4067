/// Splits JAAS syntax into tokens, like Java's `StreamTokenizer` in Kafka.
///
/// A word begins with a letter, `_`, `-` or `$`, and may also contain digits and dots. Strings have double or single
/// quotes and end with the line. `//` and `/* */` begin comments, and so does a single `/`.
struct LoginScanner {
    enum Token: Equatable {
        case text(String)
        /// Java does not treat this as text, so such values must be quoted.
        case number
        case symbol(Unicode.Scalar)
        case end
    }

    private var rest: Substring.UnicodeScalarView

    init(_ text: String) {
        self.rest = Substring(text).unicodeScalars
    }

    mutating func next() -> Token {
        while let scalar = self.rest.first {
            switch scalar {
            case "\0"..." ":
                self.rest.removeFirst()
            case "/":
                self.skipComment()
            case "\"", "'":
                self.rest.removeFirst()
                return .text(self.quoted(until: scalar))
            case "0"..."9", ".":
                _ = self.word()
                return .number
            case "-" where self.rest.dropFirst().first.map { ("0"..."9").contains($0) || $0 == "." } ?? false:
                _ = self.word()
                return .number
            case _ where Self.isInWord(scalar):
                return .text(self.word())
            default:
                self.rest.removeFirst()
                return .symbol(scalar)
            }
        }
        return .end
    }

    private static func isInWord(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", "_", "-", "$", ".": true
        default: scalar.value >= 0xA0
        }
    }

    private mutating func word() -> String {
        let word = self.rest.prefix(while: Self.isInWord)
        self.rest = self.rest.dropFirst(word.count)
        return String(word)
    }

    private mutating func skipComment() {
        self.rest.removeFirst()
        guard self.rest.first == "*" else {
            self.rest = self.rest.drop { $0 != "\n" && $0 != "\r" }
            return
        }
        self.rest.removeFirst()
        var previous: Unicode.Scalar?
        while let scalar = self.rest.popFirst() {
            if previous == "*", scalar == "/" { return }
            previous = scalar
        }
    }

    private mutating func quoted(until end: Unicode.Scalar) -> String {
        var text = String.UnicodeScalarView()
        while let scalar = self.rest.first, scalar != "\n", scalar != "\r" {
            self.rest.removeFirst()
            if scalar == end { break }
            text.append(scalar == "\\" ? self.escaped() : scalar)
        }
        return String(text)
    }

    /// The character after a backslash: an escape as in C, up to three octal digits, or the character itself.
    private mutating func escaped() -> Unicode.Scalar {
        guard let scalar = self.rest.popFirst() else { return "\\" }
        switch scalar {
        case "a": return "\u{7}"
        case "b": return "\u{8}"
        case "f": return "\u{C}"
        case "n": return "\n"
        case "r": return "\r"
        case "t": return "\t"
        case "v": return "\u{B}"
        case "0"..."7":
            var value = scalar.value - 48
            let countMax = scalar <= "3" ? 2 : 1
            for _ in 0..<countMax {
                guard let digit = self.rest.first, ("0"..."7").contains(digit) else { break }
                self.rest.removeFirst()
                value = value * 8 + digit.value - 48
            }
            return Unicode.Scalar(value) ?? scalar
        default: return scalar
        }
    }
}
