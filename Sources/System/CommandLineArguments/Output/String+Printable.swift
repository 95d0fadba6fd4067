import ApusCore

extension String {
    /// The text for one line of a terminal. Control characters, line breaks and changes of the direction of writing are
    /// escaped as in JSON, so that names cannot move the cursor or forge lines, and JSON keeps its meaning.
    package var printable: String { self.escaping { _ in true } }

    /// The same, but line feeds remain.
    var printableLines: String { self.escaping { $0 != "\n" } }

    private func escaping(where isWanted: (Unicode.Scalar) -> Bool) -> String {
        guard self.utf8.contains(where: { $0 < 0x20 || $0 >= 0x7f }) else { return self }
        var result = ""
        for scalar in self.unicodeScalars {
            guard scalar.controlsTerminal, isWanted(scalar) else {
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
