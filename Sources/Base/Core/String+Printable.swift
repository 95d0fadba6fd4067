extension String {
    /// Without line breaks and other characters that control the display, so that a name cannot pose as a line of ours.
    package var inOneLine: String {
        let scalars = self.unicodeScalars.map { scalar -> Unicode.Scalar in
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator: "\u{FFFD}"
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// The text for one line of a terminal. Control characters, line breaks and changes of the direction of writing are
    /// escaped as in JSON, so that names cannot move the cursor or forge lines, and JSON keeps its meaning.
    package var printable: String { self.escaping(keepsLineFeeds: false) }

    /// The same, but line feeds remain.
    package var printableLines: String { self.escaping(keepsLineFeeds: true) }

    private func escaping(keepsLineFeeds: Bool) -> String {
        func isEscaped(_ scalar: Unicode.Scalar) -> Bool {
            scalar.controlsTerminal && !(keepsLineFeeds && scalar == "\n")
        }
        guard self.unicodeScalars.contains(where: isEscaped) else { return self }
        var result = ""
        for scalar in self.unicodeScalars {
            guard isEscaped(scalar) else {
                result.unicodeScalars.append(scalar)
                continue
            }
            switch scalar {
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            default: result += "\\u" + scalar.value.padded(to: 4, radix: 16)
            }
        }
        return result
    }
}

extension Unicode.Scalar {
    /// Whether a terminal would take the character as a command, a line break, or a change of direction.
    package var controlsTerminal: Bool {
        switch self.value {
        case 0..<0x20, 0x7f...0x9f, 0x61c, 0x200e, 0x200f, 0x2028...0x202e, 0x2066...0x2069: true
        default: false
        }
    }
}
