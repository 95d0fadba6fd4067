/// Splits `.proto` text into tokens, and drops space and comments. A line ends with LF, CR LF or CR.
///
/// Source: protobuf.dev, "Protocol Buffers Language Specification (Proto2)", lexical elements.
struct Lexer {
    private let bytes: [UInt8]
    /// False if LF separates lines of the file. A CR is then a space, as in protoc, and does not end a comment.
    private let endsLinesWithCR: Bool
    private var index = 0
    private var position = Position(line: 1, column: 1)

    struct Token {
        enum Kind {
            case identifier, number, string, symbol, end
        }

        var kind: Kind
        var position: Position
        /// Empty for a string, so that a string never equals a keyword.
        var text = ""
        /// The value of a string.
        var content: [UInt8] = []
    }

    private static let unicodeLineEnds: [Unicode.Scalar] = ["\u{85}", "\u{2028}", "\u{2029}"]
    private static let escapes = Dictionary(
        uniqueKeysWithValues: zip("abfnrtv\\'\"?".utf8, [7, 8, 12, 10, 13, 9, 11, 0x5C, 0x27, 0x22, 0x3F] as [UInt8]))

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        self.endsLinesWithCR = bytes.drop(while: { $0 != 0x0A }).allSatisfy(\.isSpace)
    }

    mutating func next() throws(SchemaError) -> Token {
        try self.skipSpace()
        let position = self.position
        let start = self.index
        guard start < self.bytes.count else { return Token(kind: .end, position: position) }
        let first = self.peek()
        let kind: Token.Kind
        if first.isLetter {
            kind = .identifier
            while self.peek().isLetter || self.peek().isDigit { self.advance() }
        } else if first.isDigit || first == UInt8(ascii: ".") && self.peek(1).isDigit {
            kind = .number
            try self.skipNumber()
        } else if first == UInt8(ascii: "\"") || first == UInt8(ascii: "'") {
            return Token(kind: .string, position: position, content: try self.string())
        } else {
            guard first > 0x20, first < 0x7F else { throw position.error("unexpected character") }
            kind = .symbol
            self.advance()
        }
        return Token(
            kind: kind, position: position, text: String(decoding: self.bytes[start..<self.index], as: UTF8.self))
    }

    /// Zero beyond the end.
    private func peek(_ distance: Int = 0) -> UInt8 {
        self.index + distance < self.bytes.count ? self.bytes[self.index + distance] : 0
    }

    private mutating func advance() {
        guard self.index < self.bytes.count else { return }
        let byte = self.bytes[self.index]
        self.index += 1
        if self.endsLine(byte, before: self.peek()) {
            self.position = Position(line: self.position.line + 1, column: 1)
        } else if byte & 0xC0 != 0x80 {
            self.position.column += 1
        }
    }

    private mutating func take(_ letters: String) -> Bool {
        guard letters.utf8.contains(self.peek()) else { return false }
        self.advance()
        return true
    }

    private mutating func skipSpace() throws(SchemaError) {
        let slash = UInt8(ascii: "/")
        let star = UInt8(ascii: "*")
        while true {
            if self.peek().isSpace {
                self.advance()
            } else if self.peek() == slash, self.peek(1) == slash {
                try self.skipLineComment()
            } else if self.peek() == slash, self.peek(1) == star {
                let start = self.position
                self.advance()
                repeat {
                    self.advance()
                    guard self.index < self.bytes.count else { throw start.error("the comment is not closed") }
                } while self.peek() != star || self.peek(1) != slash
                self.advance()
                self.advance()
            } else {
                return
            }
        }
    }

    private func endsLine(_ byte: UInt8, before next: UInt8) -> Bool {
        byte == 0x0A || self.endsLinesWithCR && byte == 0x0D && next != 0x0A
    }

    private mutating func skipLineComment() throws(SchemaError) {
        let position = self.position
        let start = self.index
        while self.index < self.bytes.count, !self.endsLine(self.peek(), before: self.peek(1)) { self.advance() }
        // If the lines end with the separators of Unicode, the first comment would hide all later statements.
        guard position.line == 1, self.bytes[self.index...].allSatisfy(\.isSpace) else { return }
        let comment = String(decoding: self.bytes[start...], as: UTF8.self)
        let hidden = comment.unicodeScalars.drop(while: { !Self.unicodeLineEnds.contains($0) })
        guard !hidden.contains(where: { $0 == ";" || $0 == "}" }) else {
            throw position.error("lines must end with LF, CR LF or CR")
        }
    }

    private mutating func skipNumber() throws(SchemaError) {
        let start = self.position
        var isValid = true
        if self.peek() == UInt8(ascii: "0"), self.peek(1) | 0x20 == UInt8(ascii: "x") {
            self.advance()
            self.advance()
            isValid = self.digits(radix: 16, countMax: .max).count > 0
        } else if self.peek() == UInt8(ascii: "0"), self.peek(1).isDigit {
            _ = self.digits(radix: 8, countMax: .max)
        } else {
            while self.peek().isDigit { self.advance() }
            if self.take(".") { _ = self.digits(radix: 10, countMax: .max) }
            if self.take("eE") {
                _ = self.take("+-")
                isValid = self.digits(radix: 10, countMax: .max).count > 0
            }
            _ = self.take("fF")
        }
        guard isValid, !self.peek().isLetter, !self.peek().isDigit, self.peek() != UInt8(ascii: ".") else {
            throw start.error("invalid number")
        }
    }

    /// The value wraps around if there are many digits.
    private mutating func digits(radix: UInt32, countMax: Int) -> (value: UInt32, count: Int) {
        var value: UInt32 = 0
        var count = 0
        while count < countMax, let digit = Character(Unicode.Scalar(self.peek())).hexDigitValue, digit < radix {
            value = value &* radix &+ UInt32(digit)
            count += 1
            self.advance()
        }
        return (value, count)
    }

    private mutating func string() throws(SchemaError) -> [UInt8] {
        let start = self.position
        let quote = self.peek()
        var content: [UInt8] = []
        self.advance()
        while self.peek() != quote {
            let byte = self.peek()
            guard byte != 0, byte != 0x0A else { throw start.error("the string is not closed") }
            let position = self.position
            self.advance()
            if byte == UInt8(ascii: "\\") {
                guard let bytes = self.escape() else { throw position.error("invalid escape sequence") }
                content += bytes
            } else {
                content.append(byte)
            }
        }
        self.advance()
        return content
    }

    /// Reads what follows a backslash.
    private mutating func escape() -> [UInt8]? {
        if let byte = Self.escapes[self.peek()] {
            self.advance()
            return [byte]
        }
        if self.take("U") { return self.codePoint(digits: 8).flatMap { Unicode.Scalar($0) }.map { Array($0.utf8) } }
        if self.take("u") {
            guard var point = self.codePoint(digits: 4) else { return nil }
            if (0xD800..<0xDC00).contains(point) {
                guard self.take("\\"), self.take("u"), let low = self.codePoint(digits: 4),
                    (0xDC00..<0xE000).contains(low)
                else { return nil }
                let high: UInt32 = (point - 0xD800) << 10
                point = 0x10000 + high + (low - 0xDC00)
            }
            return Unicode.Scalar(point).map { Array($0.utf8) }
        }
        let number = self.take("xX") ? self.digits(radix: 16, countMax: 2) : self.digits(radix: 8, countMax: 3)
        return number.count > 0 ? [UInt8(truncatingIfNeeded: number.value)] : nil
    }

    private mutating func codePoint(digits count: Int) -> UInt32? {
        let number = self.digits(radix: 16, countMax: count)
        return number.count == count ? number.value : nil
    }
}
