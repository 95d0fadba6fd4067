import Core

/// Builds the bytes of a log line.
///
/// Fields that do not fit are omitted completely, so that the line can always be parsed.
struct LogText {
    private var bytes: [UInt8] = []
    /// The length of `bytes` without the current field.
    private var kept = 0
    private var isFull = false

    /// The maximum length of a value in bytes. Longer values are truncated.
    static let valueBytesMax = 2000
    /// Space for the end of the line.
    private static let reserve = 8

    init() {
        self.bytes.reserveCapacity(256)
    }

    /// Keeps the bytes appended since the last call if they fit, otherwise removes them.
    mutating func endField() {
        if self.isFull { self.bytes.removeSubrange(self.kept...) }
        self.kept = self.bytes.count
        self.isFull = false
    }

    mutating func append(_ text: String) {
        for byte in text.utf8 { self.append(byte) }
    }

    /// Appends `text` with quotes, backslashes and control characters escaped as in JSON.
    mutating func appendEscaped(_ text: String, quote: Bool) {
        if quote { self.append(UInt8(ascii: "\"")) }
        for scalar in Self.shortened(text).unicodeScalars {
            switch scalar {
            case "\"", "\\":
                if quote { self.append(UInt8(ascii: "\\")) }
                self.append(UInt8(ascii: scalar))
            case "\n": self.append("\\n")
            case "\r": self.append("\\r")
            case "\t": self.append("\\t")
            case " "..."~": self.append(UInt8(ascii: scalar))
            case _ where scalar.controlsTerminal: self.append("\\u" + scalar.value.padded(to: 4, radix: 16))
            default: self.append(String(scalar))
            }
        }
        if quote { self.append(UInt8(ascii: "\"")) }
    }

    /// The complete line, ending with `end`.
    func finished(_ end: String) -> [UInt8] {
        self.bytes[..<self.kept] + Array(end.utf8)
    }

    static func needsQuotes(_ text: String) -> Bool {
        text.isEmpty || text.unicodeScalars.contains { $0 == " " || $0 == "\"" || $0 == "=" || $0.controlsTerminal }
    }

    private static func shortened(_ text: String) -> String {
        guard text.utf8.count > Self.valueBytesMax else { return text }
        var bytes = Array(text.utf8.prefix(Self.valueBytesMax))
        // Do not split a UTF-8 character.
        while let last = bytes.last, last & 0xc0 == 0x80 { bytes.removeLast() }
        if let last = bytes.last, last >= 0xc0 { bytes.removeLast() }
        return String(decoding: bytes, as: UTF8.self) + "..."
    }

    private mutating func append(_ byte: UInt8) {
        guard self.bytes.count < LogLine.bytesMax - Self.reserve else {
            self.isFull = true
            return
        }
        self.bytes.append(byte)
    }
}
