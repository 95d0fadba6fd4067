/// The conversion at the end of a rule for principal names.
package enum LetterCase: Character, Sendable {
    case lower = "L"
    case upper = "U"

    /// Converts `text` as Java does for English.
    package func applied(to text: String) -> String {
        guard self == .lower else { return text.uppercased() }
        var scalars = Array(text.unicodeScalars)
        // A Greek sigma has another form at the end of a word, which Swift does not use.
        for index in scalars.indices where scalars[index] == "\u{3a3}" {
            let before = scalars[..<index].last { !$0.properties.isCaseIgnorable }
            let after = scalars[(index + 1)...].first { !$0.properties.isCaseIgnorable }
            if before?.properties.isCased == true, after?.properties.isCased != true { scalars[index] = "\u{3c2}" }
        }
        return String(String.UnicodeScalarView(scalars)).lowercased()
    }
}
