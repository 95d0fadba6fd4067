/// Limits the names in a line of the audit log, so that no name pushes another one out of it.
///
/// Sizes are bytes in the log, with escapes. Together with the other fields they stay below `LogLine.bytesMax`.
enum AuditText {
    static let principalBytesMax = 800
    static let resourcesBytesMax = 1500
    static let rulesBytesMax = 1000
    /// For the principal and the resource of an ACL, and each name of a quota.
    static let nameBytesMax = 640

    /// The size of `text` in the log, at most.
    static func size(of text: String) -> Int { text.unicodeScalars.reduce(0) { $0 + Self.size(of: $1) } }

    /// Replaces the middle of a text that is too large by `...`. Long names often differ only at their end.
    static func shortened(_ text: String, to bytesMax: Int) -> String {
        guard text.utf8.count > bytesMax || Self.size(of: text) > bytesMax else { return text }
        func half(_ scalars: some Sequence<Unicode.Scalar>) -> [Unicode.Scalar] {
            var room = (bytesMax - 3) / 2
            var kept: [Unicode.Scalar] = []
            for scalar in scalars {
                room -= Self.size(of: scalar)
                guard room >= 0 else { break }
                kept.append(scalar)
            }
            return kept
        }
        let (start, end) = (half(text.unicodeScalars), half(text.unicodeScalars.reversed()).reversed())
        return "\(String(String.UnicodeScalarView(start)))...\(String(String.UnicodeScalarView(end)))"
    }

    private static func size(of scalar: Unicode.Scalar) -> Int {
        switch scalar {
        case "\"", "\\": 2
        case " "..."~": 1
        default: 6
        }
    }
}
