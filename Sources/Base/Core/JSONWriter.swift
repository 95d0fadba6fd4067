/// Writes JSON without space. It adds the commas; the caller pairs `begin` with `end`.
package struct JSONWriter: Sendable {
    package private(set) var bytes: [UInt8] = []
    private var needsComma = false

    package init() {}

    /// Forgets what was written and keeps the memory, for another document.
    package mutating func reset() {
        self.bytes.removeAll(keepingCapacity: true)
        self.needsComma = false
    }

    /// Removes what was written, to send it. The document goes on.
    package mutating func take() -> [UInt8] {
        defer { self.bytes = [] }
        return self.bytes
    }

    package mutating func beginObject() { self.begin("{") }

    package mutating func endObject() { self.end("}") }

    package mutating func beginArray() { self.begin("[") }

    package mutating func endArray() { self.end("]") }

    /// Ends a document in a stream of documents.
    package mutating func endLine() {
        self.bytes.append(0x0A)
        self.needsComma = false
    }

    /// Writes the name of a member. Its value must follow.
    package mutating func key(_ name: String) {
        self.string(name)
        self.bytes.append(UInt8(ascii: ":"))
        self.needsComma = false
    }

    /// Writes a name that `key` has written before, with its colon.
    package mutating func key(encoded: [UInt8]) {
        self.raw(encoded)
        self.needsComma = false
    }

    package mutating func null() { self.raw("null".utf8) }

    package mutating func boolean(_ value: Bool) { self.raw((value ? "true" : "false").utf8) }

    package mutating func integer(_ value: Int64) {
        self.separate()
        self.digits(value)
    }

    /// Writes an integer as a string, because JavaScript rounds numbers above 2^53.
    package mutating func quotedInteger(_ value: Int64) {
        self.separate()
        self.bytes.append(0x22)
        self.digits(value)
        self.bytes.append(0x22)
    }

    /// Writes 0 for a value that is not finite.
    package mutating func double(_ value: Double) { self.raw((value.isFinite ? value : 0).description.utf8) }

    package mutating func string(_ text: String) {
        var text = text
        text.withUTF8 { self.string(utf8: UnsafeRawBufferPointer($0)) }
    }

    /// - Parameter utf8: must be valid.
    package mutating func string(utf8: UnsafeRawBufferPointer) {
        self.separate()
        self.bytes.append(0x22)
        var start = 0
        while start < utf8.count {
            let end = utf8.plainText(from: start).end
            self.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: utf8[start..<end]))
            if end < utf8.count { self.escape(utf8[end]) }
            start = end + 1
        }
        self.bytes.append(0x22)
    }

    /// How many bytes `string` writes between its quotes, and whether all are ASCII.
    package static func measure(utf8: UnsafeRawBufferPointer) -> (count: Int, isASCII: Bool) {
        var result = (count: utf8.count, isASCII: true)
        var start = 0
        while start < utf8.count {
            let run = utf8.plainText(from: start)
            if run.end < utf8.count { result.count += utf8[run.end] < 0x20 && utf8[run.end] != 0x0A ? 5 : 1 }
            result.isASCII = result.isASCII && run.isASCII
            start = run.end + 1
        }
        return result
    }

    package mutating func value(_ value: JSONValue) { self.raw(value.text.utf8) }

    /// - Parameter json: must be one valid value.
    package mutating func raw(_ json: some Sequence<UInt8>) {
        self.separate()
        self.bytes.append(contentsOf: json)
    }

    /// Fills in a template. The result must be one valid value.
    package mutating func raw(_ parts: [[UInt8]], joinedBy text: String) {
        var text = text
        self.raw(parts.first ?? [])
        text.withUTF8 { text in
            for part in parts.dropFirst() {
                self.bytes.append(contentsOf: text)
                self.bytes.append(contentsOf: part)
            }
        }
    }

    private mutating func separate() {
        if self.needsComma { self.bytes.append(UInt8(ascii: ",")) }
        self.needsComma = true
    }

    private mutating func begin(_ bracket: Unicode.Scalar) {
        self.separate()
        self.bytes.append(UInt8(ascii: bracket))
        self.needsComma = false
    }

    private mutating func end(_ bracket: Unicode.Scalar) {
        self.bytes.append(UInt8(ascii: bracket))
        self.needsComma = true
    }

    private mutating func digits(_ value: Int64) {
        var text = String(value)
        text.withUTF8 { self.bytes.append(contentsOf: $0) }
    }

    private mutating func escape(_ byte: UInt8) {
        self.bytes.append(0x5C)
        switch byte {
        case 0x22, 0x5C: self.bytes.append(byte)
        case 0x0A: self.bytes.append(UInt8(ascii: "n"))
        default: self.bytes.append(contentsOf: ((byte < 0x10 ? "u000" : "u00") + String(byte, radix: 16)).utf8)
        }
    }
}
