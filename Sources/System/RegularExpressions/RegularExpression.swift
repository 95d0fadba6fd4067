import CRegularExpression

/// A pattern with the syntax of RE2.
package final class RegularExpression: @unchecked Sendable {
    // Unchecked: the pattern never changes, and RE2 allows concurrent matching.

    private let expression: OpaquePointer

    /// The maximum number of counted repetitions and Unicode classes. RE2 expands each of them to up to 100 KB before it
    /// checks its own limit.
    private static let expansionsMax = 128

    /// Returns nil if the syntax is invalid or the pattern would use more than some megabytes.
    package init?(_ pattern: String) {
        let expansions = zip(pattern.utf8, pattern.utf8.dropFirst()).count { first, second in
            first == UInt8(ascii: "{") || (first == UInt8(ascii: "\\") && second | 0x20 == UInt8(ascii: "p"))
        }
        guard expansions <= Self.expansionsMax else { return nil }
        var pattern = pattern
        let expression = pattern.withUTF8 { bytes in
            bytes.withMemoryRebound(to: CChar.self) { c_regular_expression_create($0.baseAddress, $0.count) }
        }
        guard let expression else { return nil }
        self.expression = expression
    }

    deinit { c_regular_expression_destroy(self.expression) }

    /// Whether the pattern matches all of `text`.
    package func matches(_ text: String) -> Bool {
        var text = text
        return text.withUTF8 { bytes in
            bytes.withMemoryRebound(to: CChar.self) {
                c_regular_expression_matches(self.expression, $0.baseAddress, $0.count)
            }
        }
    }
}
