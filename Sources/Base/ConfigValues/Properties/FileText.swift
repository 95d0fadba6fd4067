import Core

/// The text of a file that a person has saved, in whatever encoding the editor has chosen.
package enum FileText {
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The text of a file that Java reads as UTF-8. A line that is not valid UTF-8 is ISO-8859-1.
    package static func unicode(_ bytes: [UInt8]) -> String {
        self.wide(bytes)
            ?? self.withoutMarks(bytes).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .map { String(validating: $0, as: UTF8.self) ?? self.latin1($0) }.joined(separator: "\n")
    }

    /// One character for each byte: ISO-8859-1.
    package static func latin1(_ bytes: some Sequence<UInt8>) -> String {
        String(decoding: bytes.map(UInt16.init), as: UTF16.self)
    }

    /// Removes the byte order mark of UTF-8 from the start of each line. Concatenated files have several.
    static func withoutMarks(_ bytes: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        var rest = bytes[...]
        while let byte = rest.first {
            let isLineStart = result.last.map { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") } ?? true
            if isLineStart, rest.starts(with: self.byteOrderMark) {
                rest = rest.dropFirst(self.byteOrderMark.count)
            } else {
                result.append(byte)
                rest = rest.dropFirst()
            }
        }
        return result
    }

    /// The text of a file in UTF-16 or UTF-32; nil for other files. Such a file begins with a byte order mark or with an
    /// ASCII character.
    static func wide(_ bytes: [UInt8]) -> String? {
        for (width, isBigEndian) in [(4, false), (4, true), (2, false), (2, true)] where bytes.count >= width {
            func unit(at start: Int) -> UInt32 {
                let part = bytes[start..<start + width]
                return (isBigEndian ? Array(part) : part.reversed()).reduce(0) { $0 << 8 | UInt32($1) }
            }
            guard unit(at: 0) == 0xFEFF || (1..<0x80).contains(unit(at: 0)) else { continue }
            let units = stride(from: 0, through: bytes.count - width, by: width).map(unit).filter { $0 != 0xFEFF }
            return width == 4
                ? String(decoding: units, as: UTF32.self)
                : String(decoding: units.map { UInt16(truncatingIfNeeded: $0) }, as: UTF16.self)
        }
        return nil
    }

    /// A properties file in UTF-16 or UTF-32 as one in ASCII with the same values. Other files are unchanged.
    package static func narrowed(_ bytes: [UInt8]) -> [UInt8] {
        self.wide(bytes).map { self.ascii($0) } ?? bytes
    }

    /// The text of a properties file, which has the same values when it is saved as UTF-8.
    package static func properties(_ bytes: [UInt8]) -> String {
        self.withoutMarks(self.narrowed(bytes)).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .map { (line: ArraySlice<UInt8>) -> String in
                String(validating: line, as: UTF8.self) ?? self.latin1(self.ascii(self.latin1(line)))
            }.joined(separator: "\n")
    }

    private static func ascii(_ text: String) -> [UInt8] {
        var result: [UInt8] = []
        var isEscaped = false
        for scalar in text.unicodeScalars {
            // A backslash before such a character means nothing, and must not escape the one that is added.
            if isEscaped, !scalar.isASCII { result.removeLast() }
            result += (scalar.isASCII ? String(scalar) : self.escaped(String(scalar))).utf8
            isEscaped = scalar == "\\" && !isEscaped
        }
        return result
    }

    /// `text` with an escape of a properties file for each character that is not visible ASCII.
    package static func escaped(_ text: String) -> String {
        text.utf16.map { unit in
            guard !(0x20..<0x7F).contains(unit) else { return String(decoding: [unit], as: UTF16.self) }
            return "\\u" + unit.padded(to: 4, radix: 16)
        }.joined()
    }
}
