import Core

/// Maps the distinguished name of a certificate to a principal name: `ssl.principal.mapping.rules`.
///
/// Rules are separated by commas or newlines. The first rule that matches the whole name applies. `DEFAULT` uses the
/// name unchanged. `RULE:pattern/replacement/` replaces the match of the regular expression, with `$1` for the first
/// group and `${name}` for a named one. `L` or `U` at the end converts the result to lower or upper case. A backslash
/// escapes the next character.
///
/// Source: Kafka 4.3's `ssl.principal.mapping.rules`; KIP-371.
package struct PrincipalMapping: Equatable, Sendable {
    private enum Rule: Equatable {
        case whole
        case replacing(JavaPattern, replacement: String, letters: LetterCase?)
    }

    private let rules: [Rule]

    /// An invalid rule.
    package struct RuleError: Error, Equatable, CustomStringConvertible {
        /// The rule and the error.
        package var message: String

        package var description: String { self.message }
    }

    package init(_ text: String) throws(RuleError) {
        var scanner = RuleScanner(text)
        var rules: [Rule] = []
        while let rule = try scanner.next() {
            switch rule {
            case .whole: rules.append(.whole)
            case .replacing(let source, let pattern, let replacement, let flag):
                let expression: JavaPattern
                do {
                    expression = try JavaPattern(pattern)
                } catch {
                    throw RuleError(
                        message: "Invalid rule: `\(source)`, invalid regular expression: \(error)")
                }
                rules.append(
                    .replacing(
                        expression, replacement: Self.escapingMissingGroups(replacement, of: expression),
                        letters: flag.flatMap(LetterCase.init)))
            }
        }
        self.rules = rules
    }

    /// The principal name, or nil if no rule matches; the peer is rejected then. So is a peer whose rule fails, because
    /// a later rule could give it the name of another user.
    package func name(of distinguishedName: String) -> String? {
        for rule in self.rules {
            guard case .replacing(let pattern, let replacement, let letters) = rule else { return distinguishedName }
            do {
                guard let name = try pattern.replacing(whole: distinguishedName, with: replacement) else { continue }
                return letters?.applied(to: name) ?? name
            } catch {
                return nil
            }
        }
        return nil
    }

    /// Makes `$3` plain text if the pattern has groups, but fewer than three.
    ///
    /// Kafka takes the position of each backslash from the original text, so that all but the first are misplaced and
    /// the rule usually fails. Doing the same keeps a peer that Kafka rejects from getting a name.
    private static func escapingMissingGroups(_ replacement: String, of pattern: JavaPattern) -> String {
        guard pattern.groupCount > 0 else { return replacement }
        let original = Array(replacement.unicodeScalars)
        var result = original
        for index in original.indices.dropLast() where original[index] == "$" {
            if let digit = Int(String(original[index + 1])), digit > pattern.groupCount {
                result.insert("\\", at: index)
            }
        }
        return String(String.UnicodeScalarView(result))
    }
}
