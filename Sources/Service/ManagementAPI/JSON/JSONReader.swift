package import ApusCore

/// Reads JSON (RFC 8259) value by value, without building a tree. It accepts nothing that the RFC does not.
///
/// Each function skips the space before its value. After an error the reader cannot be used.
package struct JSONReader {
    private let bytes: [UInt8]
    private var position = 0
    private var depth = 0

    /// Limits the stack.
    package static let depthMax = 64

    package enum Kind: Sendable {
        case null, boolean, number, string, array, object
    }

    package init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// The kind of the next value.
    package mutating func peek() throws(APIError) -> Kind {
        self.skipSpace()
        switch self.current {
        case UInt8(ascii: "{"): return .object
        case UInt8(ascii: "["): return .array
        case UInt8(ascii: "\""): return .string
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .boolean
        case UInt8(ascii: "n"): return .null
        case UInt8(ascii: "-"), 0x30...0x39: return .number
        default: throw self.malformed("a value")
        }
    }

    /// Checks that only space is left.
    package mutating func finish() throws(APIError) {
        self.skipSpace()
        guard self.position == self.bytes.count else { throw self.malformed("the end") }
    }

    // MARK: Simple values

    /// Reads the next value if it is null, and returns whether it was.
    package mutating func takeNull() throws(APIError) -> Bool {
        guard try self.peek() == .null else { return false }
        try self.word("null")
        return true
    }

    package mutating func boolean() throws(APIError) -> Bool {
        try self.expect(.boolean, "true or false")
        let value = self.current == UInt8(ascii: "t")
        try self.word(value ? "true" : "false")
        return value
    }

    /// A number as it is written.
    package mutating func number() throws(APIError) -> String {
        try self.expect(.number, "a number")
        let start = self.position
        try self.skipNumber()
        return String(decoding: self.bytes[start..<self.position], as: UTF8.self)
    }

    /// A string that is safe to hash and compare. Use `stringBytes` for payloads.
    package mutating func string() throws(APIError) -> String {
        let text = String(decoding: try self.stringBytes(), as: UTF8.self)
        guard !text.hasTooManyMarks else { throw .invalid("has too many combining marks in a row") }
        return text
    }

    /// A string as valid UTF-8.
    package mutating func stringBytes() throws(APIError) -> [UInt8] {
        try self.expect(.string, "a string")
        self.position += 1
        var text: [UInt8] = []
        while true {
            let start = self.position
            let isASCII = self.skipPlainText()
            let run = self.bytes[start..<self.position]
            guard isASCII || String(validating: run, as: UTF8.self) != nil else { throw .invalid("is not UTF-8") }
            text.append(contentsOf: run)
            if self.take("\"") { return text }
            guard self.take("\\") else { throw self.malformed("the end of the string") }
            UTF8.encode(try self.escaped()) { text.append($0) }
        }
    }

    // MARK: Arrays and objects

    /// Calls `read` for each element, which it must read. Errors get the index.
    package mutating func elements(_ read: (inout JSONReader) throws(APIError) -> Void) throws(APIError) {
        try self.enter(.array, "an array")
        var index = 0
        while try self.hasMore(before: "]", isFirst: index == 0) {
            do { try read(&self) } catch { throw error.inside("[\(index)]") }
            index += 1
        }
    }

    /// Calls `read` with the name of each member, whose value it must read. Errors get the name.
    package mutating func members(_ read: (String, inout JSONReader) throws(APIError) -> Void) throws(APIError) {
        try self.enter(.object, "an object")
        var isFirst = true
        while try self.hasMore(before: "}", isFirst: isFirst) {
            isFirst = false
            guard try self.peek() == .string else { throw self.malformed("a name") }
            let name = try self.string()
            self.skipSpace()
            guard self.take(":") else { throw self.malformed("':'") }
            do { try read(name, &self) } catch { throw error.inside(name.excerpt) }
        }
    }

    /// Any value as it is written, so that its numbers keep all digits.
    package mutating func raw() throws(APIError) -> [UInt8] {
        self.skipSpace()
        let start = self.position
        try self.skip()
        return Array(self.bytes[start..<self.position])
    }

    /// Checks a value and drops it.
    package mutating func skip() throws(APIError) {
        switch try self.peek() {
        case .null: try self.word("null")
        case .boolean: _ = try self.boolean()
        case .number: try self.skipNumber()
        case .string: _ = try self.stringBytes()
        case .array: try self.elements { reader throws(APIError) in try reader.skip() }
        case .object: try self.members { _, reader throws(APIError) in try reader.skip() }
        }
    }

    /// Any value as a tree. Integers beyond 64 bits become doubles.
    package mutating func value() throws(APIError) -> JSONValue {
        switch try self.peek() {
        case .null:
            try self.word("null")
            return .null
        case .boolean: return .boolean(try self.boolean())
        case .string: return .string(try self.string())
        case .number:
            let text = try self.number()
            if let integer = Int64(text) { return .integer(integer) }
            guard let double = Double(text), double.isFinite else { throw .invalid("is too large") }
            return .double(double)
        case .array:
            var values: [JSONValue] = []
            try self.elements { reader throws(APIError) in values.append(try reader.value()) }
            return .array(values)
        case .object:
            var (members, names) = ([JSONValue.Member](), Set<ExactText>())
            try self.members { name, reader throws(APIError) in
                guard names.insert(ExactText(name)).inserted else { throw .invalid("occurs twice") }
                members.append(JSONValue.Member(name: name, value: try reader.value()))
            }
            return .object(members)
        }
    }

    // MARK: Bytes

    /// Zero at the end, which is valid nowhere.
    private var current: UInt8 { self.position < self.bytes.count ? self.bytes[self.position] : 0 }

    private func malformed(_ expected: String) -> APIError {
        .invalid("invalid JSON: expected \(expected) at byte \(self.position)")
    }

    private mutating func expect(_ kind: Kind, _ name: String) throws(APIError) {
        guard try self.peek() == kind else { throw .invalid("must be \(name)") }
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard self.current == UInt8(ascii: character) else { return false }
        self.position += 1
        return true
    }

    private mutating func skipSpace() {
        while self.current.isJSONSpace { self.position += 1 }
    }

    private mutating func word(_ word: String) throws(APIError) {
        guard self.bytes[self.position...].starts(with: word.utf8) else { throw self.malformed(word) }
        self.position += word.utf8.count
    }

    private mutating func enter(_ kind: Kind, _ name: String) throws(APIError) {
        try self.expect(kind, name)
        guard self.depth < Self.depthMax else { throw .invalid("is nested more than \(Self.depthMax) levels deep") }
        self.depth += 1
        self.position += 1
    }

    private mutating func hasMore(before end: Unicode.Scalar, isFirst: Bool) throws(APIError) -> Bool {
        self.skipSpace()
        if self.take(end) {
            self.depth -= 1
            return false
        }
        guard isFirst || self.take(",") else { throw self.malformed("',' or '\(end)'") }
        return true
    }

    private mutating func skipNumber() throws(APIError) {
        _ = self.take("-")
        if !self.take("0") { try self.skipDigits() }
        if self.take(".") { try self.skipDigits() }
        guard self.take("e") || self.take("E") else { return }
        _ = self.take("+") || self.take("-")
        try self.skipDigits()
    }

    private mutating func skipDigits() throws(APIError) {
        let start = self.position
        while self.current &- 0x30 < 10 { self.position += 1 }
        guard self.position > start else { throw self.malformed("a digit") }
    }

    /// Advances to a quote, a backslash or a control character. Returns whether the bytes before it are ASCII.
    private mutating func skipPlainText() -> Bool {
        let run = self.bytes.withUnsafeBytes { [position] in $0.plainText(from: position) }
        self.position = run.end
        return run.isASCII
    }

    private mutating func escaped() throws(APIError) -> Unicode.Scalar {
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
    private mutating func unicode() throws(APIError) -> Unicode.Scalar {
        var value = try self.codeUnit()
        if (0xD800..<0xDC00).contains(value), self.take("\\") {
            let low = try self.codeUnit()
            if (0xDC00..<0xE000).contains(low) { value = 0x10000 + (value - 0xD800) << 10 + (low - 0xDC00) }
        }
        guard let scalar = Unicode.Scalar(value) else { throw .invalid("has half of a surrogate pair") }
        return scalar
    }

    private mutating func codeUnit() throws(APIError) -> UInt32 {
        guard self.take("u") else { throw self.malformed("an escape") }
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let digit = self.current.hexadecimalValue else { throw self.malformed("a hexadecimal digit") }
            value = value << 4 | UInt32(digit)
            self.position += 1
        }
        return value
    }
}

extension UInt8 {
    var isJSONSpace: Bool { self == 0x20 || self == 0x0A || self == 0x0D || self == 0x09 }

    var hexadecimalValue: UInt8? {
        self &- 0x30 < 10 ? self - 0x30 : (self | 0x20) &- 0x61 < 6 ? (self | 0x20) - 0x57 : nil
    }
}

extension UnsafeRawBufferPointer {
    /// The position of the next quote, backslash or control character, or the end. Looks at eight bytes at a time.
    func plainText(from start: Int) -> (end: Int, isASCII: Bool) {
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
