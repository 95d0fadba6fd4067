import Core

extension Document {
    /// Names the first pattern with which no value can be validated; nil if all patterns compile within the budget.
    func patternFault() -> SchemaError? {
        var patterns: Set<ExactText> = []
        for node in self.nodes {
            if let pattern = node.rules.plain.pattern { patterns.insert(pattern) }
            patterns.formUnion(node.rules.plain.objects.patterns.entries.map(\.name))
        }
        var budget = Budget.steps
        for pattern in patterns.sorted() {
            do {
                if try PatternCache.isUsable(pattern, &budget) { continue }
            } catch {
                return SchemaError(.tooLarge, "the patterns up to '\(pattern.text.excerpt)' are too large to compile")
            }
            return SchemaError(.invalidSchema, "the pattern '\(pattern.text.excerpt)' is invalid or not supported")
        }
        return nil
    }
}
