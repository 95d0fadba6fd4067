import Core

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

extension String {
    /// The part of a refused argument that an error may quote: the name, number or path at its start. The rest may be
    /// the value of a secret config, and any text before an `@` may be a login.
    package var quotable: String {
        let start = self.prefix { $0.isLetter || $0.isNumber || "._-/".contains($0) }
        guard start.endIndex < self.endIndex else { return self }
        return self.contains("@") ? "..." : "\(start)..."
    }
}
