import Core

/// What the references, combinations and conditions of a schema evaluate. Its `unevaluated` keywords skip those parts.
struct Coverage {
    /// Evaluated in every valid object that has them.
    var certainNames: Set<ExactText> = []
    /// Evaluated in some valid objects, including `certainNames`.
    var possibleNames: Set<ExactText> = []
    /// Whether properties may be evaluated whose names are not known.
    var hasUnnamedProperties = false
    /// Whether elements of an array may be evaluated.
    var hasItems = false
}

extension Comparison {
    func coverage(of root: Subschema) throws(SchemaError) -> Coverage {
        if let known = self.coverages[root] { return known }
        var coverage = Coverage()
        for schema in try self.reachable(from: root, by: \.requirements) {
            coverage.certainNames.formUnion(schema.rules.plain.objects.properties.entries.map(\.name))
        }
        for schema in try self.reachable(from: root, by: { $0.applicators.flatMap { $0 } }) {
            let objects = schema.rules.plain.objects
            let arrays = schema.rules.plain.arrays
            coverage.possibleNames.formUnion(objects.properties.entries.map(\.name))
            if !objects.patterns.entries.isEmpty || (objects.additional ?? objects.unevaluated) != nil {
                coverage.hasUnnamedProperties = true
            }
            if !arrays.prefix.isEmpty || (arrays.rest ?? arrays.unevaluated ?? arrays.contains) != nil {
                coverage.hasItems = true
            }
        }
        self.coverages[root] = coverage
        return coverage
    }

    /// Whether the references, combinations and conditions of two schemas evaluate the same parts of every value.
    func haveEqualApplicators(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) -> Bool {
        try self.budget.spend(reader.steps + writer.steps)
        let names = [reader, writer].map { $0.rules.plain.objects.dependentSchemas.entries.map(\.name) }
        guard names[0] == names[1] else { return false }
        for (left, right) in zip(reader.applicators, writer.applicators) {
            guard try self.equality.holds(left, right, &self.budget) else { return false }
        }
        return true
    }

    private func reachable(from root: Subschema, by next: (Subschema) -> [Subschema]) throws(SchemaError) -> Set<
        Subschema
    > {
        try self.budget.spend(root.steps)
        var seen: Set<Subschema> = []
        var pending = next(root)
        while let schema = pending.popLast() {
            guard seen.insert(schema).inserted else { continue }
            try self.budget.spend(schema.steps)
            pending += next(schema)
        }
        return seen
    }
}

extension Subschema {
    /// The subschemas that apply to the value itself, by keyword. `not` is left out, because it evaluates nothing.
    fileprivate var applicators: [[Subschema]] {
        let rules = self.rules
        let dependent = rules.plain.objects.dependentSchemas.entries.map(\.slot)
        let lists = [rules.anyOf, rules.oneOf, rules.plain.conditional, dependent]
        return [self.requirements] + lists.map { $0.map { self[$0] } }
    }
}
