/// Parses Java properties.
///
/// If the first non-blank character of a line is `#` or `!`, the line is a comment. A key ends at the first unescaped
/// `=`, `:` or blank, and blanks around it are skipped. A line with an odd number of backslashes at its end continues
/// in the next line, whose leading blanks are skipped. `\t`, `\n`, `\r`, `\f` and `\uXXXX` are escapes. Before other
/// characters, backslashes are removed. Source: `java.util.Properties.load`.
package enum PropertyFile {
    /// The maximum size of a file: 1 MiB.
    package static let bytesMax = 1 << 20

    /// Parses a file. It is ISO-8859-1, as in Java. Byte order marks are skipped.
    /// `Property.choosing` decides about values in UTF-8.
    ///
    /// - Parameter exists: whether a path exists.
    /// - Throws: like the parser of text, and for UTF-16.
    package static func parse(
        _ bytes: [UInt8], file: String, exists: (String) -> Bool = { _ in false }
    ) throws(ConfigurationError) -> Properties {
        guard bytes.count <= self.bytesMax else {
            throw ConfigurationError(.fileTooLarge, "\(file): larger than \(self.bytesMax) bytes")
        }
        try FileText.requireNoZeros(bytes, file: file)
        var properties = Properties()
        for line in Self.logicalLines(of: FileText.latin1(FileText.withoutMarks(bytes))) {
            let origin = PropertyOrigin.file(file, line: line.number)
            properties.set(try Self.property(latin1: line.characters, origin: origin, exists: exists))
        }
        return properties
    }

    /// Parses the value of `key` as if it were in a file.
    package static func property(
        _ key: String, written value: String, origin: PropertyOrigin, exists: (String) -> Bool
    ) throws(ConfigurationError) -> Property {
        // Line breaks that do not continue a line are part of the value.
        let lines = Self.naturalLines(of: FileText.latin1(value.utf8))
        var characters = Array("\(key)=".unicodeScalars)
        var isContinued = false
        for (index, line) in lines.enumerated() {
            characters += isContinued ? line.drop(while: Self.isBlank) : line
            isContinued = line.reversed().prefix { $0 == "\\" }.count % 2 == 1
            if isContinued { characters.removeLast() } else if index < lines.count - 1 { characters.append("\n") }
        }
        return try Self.property(latin1: characters, origin: origin, exists: exists)
    }

    private static func property(
        latin1 line: [Unicode.Scalar], origin: PropertyOrigin, exists: (String) -> Bool
    ) throws(ConfigurationError) -> Property {
        let java = try Self.property(line, origin: origin)
        guard !line.allSatisfy(\.isASCII),
            let text = String(validating: line.map { UInt8(truncatingIfNeeded: $0.value) }, as: UTF8.self)
        else { return java }
        let unicode = try Self.property(Array(text.unicodeScalars), origin: origin)
        // No config has such a key, and a warning should show what an editor shows.
        return unicode.key == java.key ? java.choosing(between: unicode.value, exists: exists) : unicode
    }

    private static func property(
        _ line: [Unicode.Scalar], origin: PropertyOrigin
    ) throws(ConfigurationError) -> Property {
        let (key, value) = Self.split(line)
        return Property(
            key: try Self.unescape(key, origin: origin), value: try Self.unescape(value, origin: origin), origin: origin
        )
    }

    /// Parses `text`. Each property has the number of its first line.
    ///
    /// - Throws: `ConfigurationError` for an invalid `\u` escape or if the text is longer than `bytesMax`.
    package static func parse(_ text: String, file: String) throws(ConfigurationError) -> Properties {
        guard text.utf8.count <= self.bytesMax else {
            throw ConfigurationError(.fileTooLarge, "\(file): larger than \(self.bytesMax) bytes")
        }
        var properties = Properties()
        for line in Self.logicalLines(of: text) {
            properties.set(try Self.property(line.characters, origin: .file(file, line: line.number)))
        }
        return properties
    }

    private struct LogicalLine {
        var number: Int
        var characters: [Unicode.Scalar]
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
        scalar == " " || scalar == "\t" || scalar == "\u{c}"
    }

    /// The lines with properties, with continuation lines joined.
    private static func logicalLines(of text: String) -> [LogicalLine] {
        var lines: [LogicalLine] = []
        var open: LogicalLine?
        for (index, natural) in Self.naturalLines(of: text).enumerated() {
            var characters = natural.drop(while: Self.isBlank)
            if open?.characters.isEmpty ?? true {
                open = nil
                guard let first = characters.first, first != "#", first != "!" else { continue }
            }
            let backslashes = characters.reversed().prefix { $0 == "\\" }.count
            let continues = backslashes % 2 == 1
            if continues { characters = characters.dropLast() }
            var line = open.take() ?? LogicalLine(number: index + 1, characters: [])
            line.characters.append(contentsOf: characters)
            open = continues ? line : nil
            if !continues, !line.characters.isEmpty { lines.append(line) }
        }
        // A backslash at the end of the file continues into an empty line.
        if let open, !open.characters.isEmpty { lines.append(open) }
        return lines
    }

    private static func naturalLines(of text: String) -> [ArraySlice<Unicode.Scalar>] {
        let scalars = Array(text.unicodeScalars)
        var lines: [ArraySlice<Unicode.Scalar>] = []
        var start = 0
        var index = 0
        while index < scalars.count {
            if scalars[index] == "\n" || scalars[index] == "\r" {
                lines.append(scalars[start..<index])
                if scalars[index] == "\r", index + 1 < scalars.count, scalars[index + 1] == "\n" { index += 1 }
                start = index + 1
            }
            index += 1
        }
        lines.append(scalars[start...])
        return lines
    }

    private static func split(
        _ line: [Unicode.Scalar]
    ) -> (key: ArraySlice<Unicode.Scalar>, value: ArraySlice<Unicode.Scalar>) {
        var keyEnd = 0
        while keyEnd < line.count {
            let scalar = line[keyEnd]
            if scalar == "\\" {
                keyEnd = min(keyEnd + 2, line.count)
                continue
            }
            if scalar == "=" || scalar == ":" || Self.isBlank(scalar) { break }
            keyEnd += 1
        }
        var valueStart = keyEnd
        var separatorSeen = false
        while valueStart < line.count {
            if Self.isBlank(line[valueStart]) {
                valueStart += 1
            } else if !separatorSeen, line[valueStart] == "=" || line[valueStart] == ":" {
                separatorSeen = true
                valueStart += 1
            } else {
                break
            }
        }
        return (line[..<keyEnd], line[valueStart...])
    }

    private static func unescape(
        _ escaped: ArraySlice<Unicode.Scalar>, origin: PropertyOrigin
    ) throws(ConfigurationError) -> String {
        var text = String.UnicodeScalarView()
        var units: [UInt16] = []
        var index = escaped.startIndex
        while index < escaped.endIndex {
            let scalar = escaped[index]
            index += 1
            guard scalar == "\\", index < escaped.endIndex else {
                Self.flush(&units, into: &text)
                text.append(scalar)
                continue
            }
            let escape = escaped[index]
            index += 1
            guard escape == "u" else {
                Self.flush(&units, into: &text)
                text.append(Self.meaning(of: escape))
                continue
            }
            let digits = String(String.UnicodeScalarView(escaped[index...].prefix(4)))
            guard digits.utf8.count == 4, digits.allSatisfy(\.isHexDigit), let unit = UInt16(digits, radix: 16) else {
                throw ConfigurationError(.malformedEscape, "\(origin): \\u requires four hexadecimal digits")
            }
            units.append(unit)
            index += 4
        }
        Self.flush(&units, into: &text)
        return String(text)
    }

    /// Decodes consecutive `\u` escapes together, because two of them may form a surrogate pair.
    private static func flush(_ units: inout [UInt16], into text: inout String.UnicodeScalarView) {
        guard !units.isEmpty else { return }
        text.append(contentsOf: String(decoding: units, as: UTF16.self).unicodeScalars)
        units.removeAll()
    }

    private static func meaning(of escape: Unicode.Scalar) -> Unicode.Scalar {
        switch escape {
        case "t": "\t"
        case "n": "\n"
        case "r": "\r"
        case "f": "\u{c}"
        default: escape
        }
    }
}
