/// Reads JSON (RFC 8259) value by value, without building a tree.
///
/// Each function skips the space before its value. After an error the reader cannot be used.
///
/// The functions are inlinable because records that arrive over HTTP take half as long again to read without specialization.
@usableFromInline
package struct JSONReader<Failure: JSONFailure> {
    @usableFromInline let bytes: [UInt8]
    @usableFromInline let dialect: JSONDialect
    @usableFromInline var position = 0
    /// Where the value or the name that was last looked at begins.
    @usableFromInline var start = 0
    @usableFromInline var depth = 0

    @inlinable
    package init(_ bytes: [UInt8], dialect: JSONDialect = .strict) {
        self.bytes = bytes
        self.dialect = dialect
    }

    /// The kind of the next value.
    @inlinable
    package mutating func peek() throws(Failure) -> JSONKind {
        guard let kind = self.nextKind() else { throw self.failure(.expectedValue) }
        return kind
    }

    /// Checks that only space is left.
    @inlinable
    package mutating func finish() throws(Failure) {
        self.skipSpace()
        guard self.position == self.bytes.count else { throw self.failure(.expectedEnd) }
    }

    // MARK: Simple values

    /// Reads the next value if it is null, and returns whether it was.
    @inlinable
    package mutating func takeNull() throws(Failure) -> Bool {
        guard try self.peek() == .null else { return false }
        try self.word("null")
        return true
    }

    @inlinable
    package mutating func boolean() throws(Failure) -> Bool {
        try self.expect(.boolean)
        let value = self.current == UInt8(ascii: "t")
        try self.word(value ? "true" : "false")
        return value
    }

    /// A number as it is written.
    @inlinable
    package mutating func number() throws(Failure) -> String {
        try self.expect(.number)
        let start = self.position
        try self.skipNumber()
        return String(decoding: self.bytes[start..<self.position], as: UTF8.self)
    }

    /// A string that is safe to hash and compare. Use `stringBytes` for payloads.
    @inlinable
    package mutating func string() throws(Failure) -> String {
        let text = String(decoding: try self.stringBytes(), as: UTF8.self)
        guard !text.hasTooManyMarks else { throw self.failure(.tooManyMarks) }
        return text
    }

    /// A string as valid UTF-8.
    @inlinable
    package mutating func stringBytes() throws(Failure) -> [UInt8] {
        try self.expect(.string)
        self.position += 1
        var text: [UInt8] = []
        while true {
            let start = self.position
            let isASCII = self.skipPlainText()
            let run = self.bytes[start..<self.position]
            guard isASCII || String(validating: run, as: UTF8.self) != nil else { throw self.failure(.invalidUTF8) }
            text.append(contentsOf: run)
            if self.take("\"") { return text }
            guard self.take("\\") else { throw self.failure(.expectedQuote) }
            UTF8.encode(try self.escaped()) { text.append($0) }
        }
    }

    // MARK: Arrays and objects

    /// Calls `read` for each element, which it must read. Errors get the index.
    @inlinable
    package mutating func elements(_ read: (inout JSONReader) throws(Failure) -> Void) throws(Failure) {
        try self.enter(.array)
        var index = 0
        while try self.hasMore(before: "]", isFirst: index == 0) {
            do { try read(&self) } catch { throw error.inside(element: index) }
            index += 1
        }
    }

    /// Calls `read` with the name of each member, whose value it must read. Errors get the name.
    @inlinable
    package mutating func members(_ read: (String, inout JSONReader) throws(Failure) -> Void) throws(Failure) {
        try self.enter(.object)
        var isFirst = true
        while try self.hasMore(before: "}", isFirst: isFirst) {
            isFirst = false
            let kind = self.nextKind()
            guard kind == .string else { throw self.failure(.expectedName(found: kind)) }
            let name = try self.string()
            self.skipSpace()
            guard self.take(":") else { throw self.failure(.expectedColon) }
            do { try read(name, &self) } catch { throw error.inside(member: name) }
        }
    }

    /// Any value as it is written, so that its numbers keep all digits.
    @inlinable
    package mutating func raw() throws(Failure) -> [UInt8] {
        self.skipSpace()
        let start = self.position
        try self.skip()
        return Array(self.bytes[start..<self.position])
    }

    /// Checks a value and drops it.
    @inlinable
    package mutating func skip() throws(Failure) {
        switch try self.peek() {
        case .null: try self.word("null")
        case .boolean: _ = try self.boolean()
        case .number: try self.skipNumber()
        case .string: _ = try self.stringBytes()
        case .array: try self.elements { reader throws(Failure) in try reader.skip() }
        case .object: try self.members { _, reader throws(Failure) in try reader.skip() }
        }
    }

    /// Any value as a tree. Integers beyond 64 bits become doubles.
    package mutating func value() throws(Failure) -> JSONValue {
        if self.dialect == .document, self.depth == self.dialect.depthMax {
            throw self.failure(.tooDeep(limit: self.depth))
        }
        switch try self.peek() {
        case .null:
            try self.word("null")
            return .null
        case .boolean: return .boolean(try self.boolean())
        case .string: return .string(try self.string())
        case .number:
            let text = try self.number()
            if let integer = Int64(text) { return .integer(integer) }
            guard let double = Double(text), double.isFinite else { throw self.failure(.numberOutOfRange) }
            return .double(double)
        case .array:
            var values: [JSONValue] = []
            try self.elements { reader throws(Failure) in values.append(try reader.value()) }
            return .array(values)
        case .object:
            var members: [JSONValue.Member] = []
            var exactNames: Set<ExactText> = []
            var names: Set<String> = []
            try self.members { name, reader throws(Failure) in
                let isNew =
                    reader.dialect != .document
                    ? exactNames.insert(ExactText(name)).inserted : names.insert(name).inserted
                guard isNew else { throw reader.failure(.repeatedName) }
                members.append(JSONValue.Member(name: name, value: try reader.value()))
            }
            return .object(members)
        }
    }

    // MARK: Bytes

    /// Zero at the end, which is valid nowhere.
    @inlinable
    var current: UInt8 { self.position < self.bytes.count ? self.bytes[self.position] : 0 }

    @usableFromInline
    func failure(_ cause: JSONFault.Cause) -> Failure {
        Failure(fault: JSONFault(cause: cause, start: self.start, position: self.position))
    }

    @inlinable
    mutating func nextKind() -> JSONKind? {
        self.skipSpace()
        self.start = self.position
        switch self.current {
        case UInt8(ascii: "{"): return .object
        case UInt8(ascii: "["): return .array
        case UInt8(ascii: "\""): return .string
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .boolean
        case UInt8(ascii: "n"): return .null
        case UInt8(ascii: "-"), 0x30...0x39: return .number
        default: return nil
        }
    }

    @inlinable
    @inline(__always)
    mutating func expect(_ kind: JSONKind) throws(Failure) {
        guard try self.peek() == kind else { throw self.failure(.otherKind(expected: kind)) }
    }

    /// Inlined, the conversion of the character is a constant.
    @inlinable
    @inline(__always)
    mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard self.current == UInt8(ascii: character) else { return false }
        self.position += 1
        return true
    }

    @inlinable
    mutating func skipSpace() {
        while self.current.isJSONSpace { self.position += 1 }
    }

    @inlinable
    mutating func word(_ word: String) throws(Failure) {
        guard self.bytes[self.position...].starts(with: word.utf8) else { throw self.failure(.expectedWord(word)) }
        self.position += word.utf8.count
    }

    @inlinable
    mutating func enter(_ kind: JSONKind) throws(Failure) {
        try self.expect(kind)
        guard self.depth < self.dialect.depthMax else { throw self.failure(.tooDeep(limit: self.dialect.depthMax)) }
        self.depth += 1
        self.position += 1
    }

    @inlinable
    mutating func hasMore(before end: Unicode.Scalar, isFirst: Bool) throws(Failure) -> Bool {
        self.skipSpace()
        if self.take(end) {
            self.depth -= 1
            return false
        }
        guard isFirst || self.take(",") else { throw self.failure(.expectedComma(or: end)) }
        return true
    }

    @inlinable
    mutating func skipNumber() throws(Failure) {
        guard self.dialect != .document else {
            while self.current &- 0x30 < 10 || "+-.eE".utf8.contains(self.current) { self.position += 1 }
            return
        }
        _ = self.take("-")
        if !self.take("0") { try self.skipDigits() }
        if self.take(".") { try self.skipDigits() }
        guard self.take("e") || self.take("E") else { return }
        _ = self.take("+") || self.take("-")
        try self.skipDigits()
    }

    @inlinable
    mutating func skipDigits() throws(Failure) {
        let start = self.position
        while self.current &- 0x30 < 10 { self.position += 1 }
        guard self.position > start else { throw self.failure(.expectedDigit) }
    }

    /// Advances to a quote, a backslash or a control character. Returns whether the bytes before it are ASCII.
    @inlinable
    mutating func skipPlainText() -> Bool {
        let run = self.bytes.withUnsafeBytes { [position] in $0.plainText(from: position) }
        self.position = run.end
        return run.isASCII
    }

    @inlinable
    mutating func escaped() throws(Failure) -> Unicode.Scalar {
        let scalar: Unicode.Scalar
        switch Unicode.Scalar(self.current) {
        case "\"", "\\", "/": scalar = Unicode.Scalar(self.current)
        case "b": scalar = "\u{8}"
        case "f": scalar = "\u{C}"
        case "n": scalar = "\n"
        case "r": scalar = "\r"
        case "t": scalar = "\t"
        default: return try self.unicode()
        }
        self.position += 1
        return scalar
    }

    /// Characters beyond 16 bits consist of two escapes.
    @inlinable
    mutating func unicode() throws(Failure) -> Unicode.Scalar {
        var value = try self.codeUnit()
        if (0xD800..<0xDC00).contains(value), self.take("\\") {
            let low = try self.codeUnit()
            if (0xDC00..<0xE000).contains(low) { value = 0x10000 + (value - 0xD800) << 10 + (low - 0xDC00) }
        }
        guard let scalar = Unicode.Scalar(value) else { throw self.failure(.halfSurrogatePair) }
        return scalar
    }

    @inlinable
    mutating func codeUnit() throws(Failure) -> UInt32 {
        guard self.take("u") else { throw self.failure(.expectedEscape) }
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let digit = self.current.hexadecimalValue else { throw self.failure(.expectedHexadecimalDigit) }
            value = value << 4 | UInt32(digit)
            self.position += 1
        }
        return value
    }
}

extension UInt8 {
    /// Whether the byte may stand between the parts of a JSON text.
    @inlinable
    package var isJSONSpace: Bool { self == 0x20 || self == 0x0A || self == 0x0D || self == 0x09 }
}

extension UnsafeRawBufferPointer {
    /// The position of the next quote, backslash or control character, or the end. Looks at eight bytes at a time.
    @inlinable
    package func plainText(from start: Int) -> (end: Int, isASCII: Bool) {
        let (ones, highBits): (UInt64, UInt64) = (0x0101_0101_0101_0101, 0x8080_8080_8080_8080)
        var (end, seen) = (start, UInt64(0))
        while end &+ 8 <= self.count {
            let word = self.loadUnaligned(fromByteOffset: end, as: UInt64.self)
            // Subtracting from an ASCII byte sets its high bit only if the byte, or one before it, was too small.
            let quotes = (word ^ (ones &* 0x22)) &- ones
            let backslashes = (word ^ (ones &* 0x5C)) &- ones
            let controls = word &- ones &* 0x20
            guard (quotes | backslashes | controls) & ~word & highBits == 0 else { break }
            seen |= word
            end &+= 8
        }
        while end < self.count, self[end] >= 0x20, self[end] != 0x22, self[end] != 0x5C {
            seen |= UInt64(self[end])
            end &+= 1
        }
        return (end, seen & highBits == 0)
    }
}
