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
