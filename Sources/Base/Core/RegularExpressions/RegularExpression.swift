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
        guard Self.expansions(in: pattern) <= Self.expansionsMax else { return nil }
        var pattern = pattern
        let expression = pattern.withUTF8 { bytes in
            bytes.withMemoryRebound(to: CChar.self) { c_regular_expression_create($0.baseAddress, $0.count) }
        }
        guard let expression else { return nil }
        self.expression = expression
    }

    /// At least the number of counted repetitions and Unicode classes.
    package static func expansions(in pattern: String) -> Int {
        zip(pattern.utf8, pattern.utf8.dropFirst()).count { first, second in
            first == UInt8(ascii: "{") || (first == UInt8(ascii: "\\") && second | 0x20 == UInt8(ascii: "p"))
        }
    }

    deinit { c_regular_expression_destroy(self.expression) }

    /// The number of instructions. In the worst case, each byte of a text takes a step for each of them.
    package var size: Int { Int(c_regular_expression_size(self.expression)) }

    /// Whether the pattern matches a part of `bytes`, which need not be valid UTF-8.
    package func occurs(in bytes: UnsafeRawBufferPointer) -> Bool {
        c_regular_expression_occurs(
            self.expression, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), bytes.count)
    }

    /// Whether `bytes` contain `literal`. This is several times faster than a pattern.
    package static func literal(_ literal: [UInt8], occursIn bytes: UnsafeRawBufferPointer) -> Bool {
        guard let start = bytes.baseAddress else { return literal.isEmpty }
        return c_literal_occurs(literal, literal.count, start, bytes.count)
    }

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
