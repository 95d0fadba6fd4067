import Core

/// Turns the bytes of a file into text. Files are UTF-8, except for the properties files of Java.
package enum FileText {
    package static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The text of a file in UTF-8, without byte order marks.
    ///
    /// - Throws: `unreadableFile` for another encoding. The error does not quote the text, which may be secret.
    package static func decode(_ bytes: [UInt8], file: String) throws(ConfigurationError) -> String {
        try self.requireNoZeros(bytes, file: file)
        guard let text = String(validating: self.withoutMarks(bytes), as: UTF8.self) else {
            throw ConfigurationError(.unreadableFile, "\(file) is not UTF-8 text; save it as UTF-8")
        }
        return text
    }

    /// One character for each byte: ISO-8859-1.
    package static func latin1(_ bytes: some Sequence<UInt8>) -> String {
        String(decoding: bytes.map(UInt16.init), as: UTF16.self)
    }

    /// Removes the byte order mark of UTF-8 from the start of each line. Concatenated files have several.
    package static func withoutMarks(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        let bytes = Array(bytes)
        guard bytes.contains(self.byteOrderMark[0]) else { return bytes }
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

    /// UTF-16 would otherwise pass for text with a zero after each letter.
    package static func requireNoZeros(_ bytes: [UInt8], file: String) throws(ConfigurationError) {
        guard bytes.contains(0) else { return }
        throw ConfigurationError(.unreadableFile, "\(file) has zero bytes, as in UTF-16; save it as UTF-8")
    }

    /// `text` with an escape of a properties file for each character that is not visible ASCII.
    package static func escaped(_ text: String) -> String {
        text.utf16.map { unit in
            guard !(0x20..<0x7F).contains(unit) else { return String(decoding: [unit], as: UTF16.self) }
            return "\\u" + unit.padded(to: 4, radix: 16)
        }.joined()
    }
}
