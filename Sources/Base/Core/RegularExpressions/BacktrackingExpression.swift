import CPCRE2

/// A pattern with the syntax of PCRE2, for what RE2 lacks. A search can take exponential time, so it counts its work.
///
/// As in ECMA-262, `$` matches only at the end, and a reference to a group that took no part matches the empty text.
package final class BacktrackingExpression {
    /// The bytes of the compiled pattern.
    package let size: Int
    private let code: OpaquePointer
    private let itemLengthMax: Int
    /// A long pattern can have large classes and many groups, which slow down each part of a search.
    private let slowdown: Int

    /// The memory for backtracking in one search.
    private static let kibibytesMax: UInt32 = 16 * 1024

    /// Returns nil if the syntax is invalid or the compiled pattern would be too large.
    ///
    /// - Parameter itemLengthMax: the most characters that one item, such as `a{500}` or `\1`, reads before it fails.
    ///   PCRE2 does not report this work, so every item is charged for it.
    package init?(_ pattern: String, itemLengthMax: Int) {
        var size = 0
        guard let code = apus_pcre2_compile_metered(pattern, pattern.utf8.count, &size) else { return nil }
        self.size = size
        self.code = code
        self.itemLengthMax = itemLengthMax
        self.slowdown = 1 + pattern.utf8.count / 128
    }

    deinit { pcre2_code_free_8(self.code) }

    /// Whether the pattern matches a part of `text`; nil if the search needs too much work or memory.
    ///
    /// A unit of work is about one item of the pattern that is tried, or one byte that is passed.
    package func search(_ text: String, workMax: Int) -> (isMatch: Bool, work: Int)? {
        let length = text.utf8.count
        let allowance = workMax / self.slowdown
        var meter = apus_pcre2_meter(
            work_left: allowance, item_cost: 1 + min(self.itemLengthMax, length) / 8, position: 0)
        let result = apus_pcre2_search(self.code, text, length, Self.kibibytesMax, &meter)
        guard result >= 0 else { return nil }
        return (isMatch: result == 1, work: (allowance - meter.work_left) * self.slowdown)
    }
}
