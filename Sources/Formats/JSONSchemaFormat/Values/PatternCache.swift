import ApusCore
import RegularExpressions
import SchemaLanguage

/// The compiled patterns of one check. A schema keeps none, because each can grow to megabytes while it matches.
struct PatternCache {
    private var entries: [ExactText: Entry] = [:]
    private var bytes = 0

    private struct Entry {
        /// Nil if RE2 cannot compile the pattern.
        let expression: RegularExpression?
        /// An estimate of the memory that RE2 holds.
        var bytes = 0
    }

    /// Beyond this estimate the cache is emptied, and compiling is charged again.
    private static let bytesMax = 64 << 20
    /// RE2's own limit for one pattern.
    private static let patternBytesMax = 8 << 20
    /// RE2 may build a program of the largest size before it gives up.
    private static let refusalSteps = 50_000

    /// Whether the pattern matches a part of the text; nil if RE2 cannot compile it.
    mutating func matches(_ pattern: ExactText, _ text: ExactText, _ budget: inout Budget) throws(SchemaError) -> Bool?
    {
        try budget.spend(pattern.steps)
        if self.bytes > Self.bytesMax { self = PatternCache() }
        var entry: Entry
        if let known = self.entries[pattern] {
            entry = known
        } else {
            entry = Entry(expression: try Self.compile(pattern.text, &budget))
        }
        defer { self.entries[pattern] = entry }
        guard let expression = entry.expression else { return nil }
        var text = text.text
        // In the worst case each byte runs every instruction and adds a state to RE2's automaton.
        try budget.spend(text.utf8.count * expression.size / 128)
        let growth = min((text.utf8.count + 8) * (4 * expression.size + 512), Self.patternBytesMax - entry.bytes)
        entry.bytes += growth
        self.bytes += growth
        return text.withUTF8 { expression.occurs(in: UnsafeRawBufferPointer($0)) }
    }

    private static func compile(_ pattern: String, _ budget: inout Budget) throws(SchemaError) -> RegularExpression? {
        // Repetitions and Unicode classes are costly to parse even if the program does not use them.
        try budget.spend(20 + pattern.utf8.count + 200 * RegularExpression.expansions(in: pattern))
        let expression = RegularExpression(Self.translated(pattern))
        try budget.spend(expression?.size ?? Self.refusalSteps)
        return expression
    }

    /// Rewrites ECMA-262's escape of `u` and four digits as RE2's `\x{0041}`.
    private static func translated(_ pattern: String) -> String {
        var result: [UInt8] = []
        var rest = Array(pattern.utf8)[...]
        while let byte = rest.popFirst() {
            result.append(byte)
            guard byte == 0x5C, let escaped = rest.popFirst() else { continue }
            if escaped == UInt8(ascii: "u"), rest.count >= 4 {
                result.append(contentsOf: "x{".utf8)
                result.append(contentsOf: rest.prefix(4))
                result.append(UInt8(ascii: "}"))
                rest = rest.dropFirst(4)
            } else {
                result.append(escaped)
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
