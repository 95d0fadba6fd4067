import Core

/// The compiled patterns of one check. A schema keeps none, because each can grow to megabytes while it matches.
struct PatternCache {
    private var entries: [ExactText: Entry] = [:]
    private var bytes = 0

    private struct Entry {
        /// Nil if the pattern is invalid or too large.
        let program: Program?
        /// An estimate of the memory that the engine holds.
        var bytes = 0
    }

    private enum Program {
        case linear(RegularExpression)
        case backtracking(BacktrackingExpression)
    }

    /// Beyond this estimate the cache is emptied, and compiling is charged again.
    private static let bytesMax = 64 << 20
    /// RE2's own limit for one pattern.
    private static let patternBytesMax = 8 << 20
    /// RE2 may build a program of the largest size before it gives up.
    private static let refusalSteps = 50_000
    /// The work of a `BacktrackingExpression` that counts as one step.
    private static let workPerStep = 8

    /// Whether either engine compiles the pattern. PCRE2 is asked first, because it compiles faster.
    static func isUsable(_ pattern: ExactText, _ budget: inout Budget) throws(SchemaError) -> Bool {
        try Self.compile(pattern.text, prefersBacktracking: true, &budget) != nil
    }

    /// Whether the pattern matches a part of the text; nil if the pattern is not usable.
    mutating func matches(_ pattern: ExactText, _ text: ExactText, _ budget: inout Budget) throws(SchemaError) -> Bool?
    {
        try budget.spend(pattern.steps)
        if self.bytes > Self.bytesMax { self = PatternCache() }
        var entry: Entry
        if let known = self.entries[pattern] {
            entry = known
        } else {
            entry = Entry(program: try Self.compile(pattern.text, prefersBacktracking: false, &budget))
        }
        let bytesBefore = entry.bytes
        defer {
            self.entries[pattern] = entry
            self.bytes += entry.bytes - bytesBefore
        }
        switch entry.program {
        case nil: return nil
        case .linear(let expression)?:
            var text = text.text
            // In the worst case each byte runs every instruction and adds a state to RE2's automaton.
            try budget.spend(text.utf8.count * expression.size / 128)
            let growth = (text.utf8.count + 8) * (4 * expression.size + 512)
            entry.bytes = min(entry.bytes + growth, Self.patternBytesMax)
            return text.withUTF8 { expression.occurs(in: UnsafeRawBufferPointer($0)) }
        case .backtracking(let expression)?:
            entry.bytes = expression.size
            guard let result = expression.search(text.text, workMax: SchemaLimits.stepsMax * Self.workPerStep) else {
                throw SchemaError(.tooLarge, "the pattern '\(pattern.text.excerpt)' needs too much backtracking")
            }
            try budget.spend(text.steps + result.work / Self.workPerStep)
            return result.isMatch
        }
    }

    private static func compile(_ pattern: String, prefersBacktracking: Bool, _ budget: inout Budget)
        throws(SchemaError) -> Program?
    {
        try budget.spend(20 + pattern.utf8.count)
        var parser = PatternParser(pattern)
        // Schemas in use have patterns of other dialects, such as `\A[[:alpha:]]+\z`.
        guard let text = parser.parse()?.text else { return try Self.linear(pattern, &budget) }
        let isLinearFirst = !prefersBacktracking && !parser.prefersBacktracking
        if isLinearFirst, let program = try Self.linear(text, &budget) { return program }
        if let expression = BacktrackingExpression(text, itemLengthMax: parser.itemLengthMax) {
            try budget.spend(expression.size / 16)
            return .backtracking(expression)
        }
        return isLinearFirst ? nil : try Self.linear(text, &budget)
    }

    private static func linear(_ pattern: String, _ budget: inout Budget) throws(SchemaError) -> Program? {
        // Repetitions and Unicode classes are costly to parse even if the program does not use them.
        try budget.spend(200 * RegularExpression.expansions(in: pattern))
        let expression = RegularExpression(pattern)
        try budget.spend(expression?.size ?? Self.refusalSteps)
        return expression.map { .linear($0) }
    }
}
