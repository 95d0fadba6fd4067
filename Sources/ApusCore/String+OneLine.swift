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
