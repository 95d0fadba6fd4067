/// A schema, or some of its keywords. Keywords side by side act like an `allOf`, and a list of types like an `anyOf`.
/// Views stand for the branches of those.
struct SchemaView: Hashable {
    let schema: Subschema
    private(set) var parts: Node.Parts
    /// The one type that this view takes from a list; nil for the whole list.
    private(set) var types: Types?

    init(_ schema: Subschema) {
        self.schema = schema
        self.parts = schema.parts
    }

    var isConjunction: Bool {
        self.parts.rawValue.nonzeroBitCount > 1 || !self.parts.isDisjoint(with: [.allOf, .references])
    }

    var isUnion: Bool { self.parts == .anyOf || self.parts == .oneOf }

    /// The views that a value must all fulfil.
    var conjuncts: [SchemaView] {
        guard self.isConjunction else { return [self] }
        let own = [Node.Parts.plain, .anyOf, .oneOf, .not].filter { self.parts.contains($0) }.map { part in
            var view = self
            view.parts = part
            return view
        }
        return own + (self.schema.references + self.schema.rules.allOf.map { self.schema[$0] }).map(SchemaView.init)
    }

    /// The views of which a value must fulfil one.
    var branches: [SchemaView] {
        let rules = self.schema.rules
        if self.isUnion {
            return (self.parts == .anyOf ? rules.anyOf : rules.oneOf).map { SchemaView(self.schema[$0]) }
        }
        guard self.parts == .plain, self.types == nil, let list = rules.plain.types?.list, list.count > 1 else {
            return [self]
        }
        return list.map { type in
            var view = self
            view.types = type.types
            return view
        }
    }

    /// Skips schemas that are only a reference. In a cycle it stops at one of them.
    func resolved(_ budget: inout Budget) throws(SchemaError) -> SchemaView {
        var view = self
        var hops = 0
        while view.parts == .references, view.schema.references.count == 1, hops < SchemaLimits.depthMax {
            try budget.spend()
            view = SchemaView(view.schema.references[0])
            hops += 1
        }
        return view
    }
}

/// Decides whether schemas have the same rules, also behind their references. Annotations do not count, except that
/// neither may misread the other.
struct SchemaEquality {
    private var known: [Pair: Bool] = [:]

    private struct Pair: Hashable {
        let left: Subschema
        let right: Subschema
    }

    mutating func holds(_ left: [Subschema], _ right: [Subschema], _ budget: inout Budget) throws(SchemaError) -> Bool {
        guard left.count == right.count else { return false }
        for pair in zip(left, right).map(Pair.init) {
            guard try self.holds(pair, &budget) else {
                self.known[pair] = false
                return false
            }
        }
        return true
    }

    private mutating func holds(_ root: Pair, _ budget: inout Budget) throws(SchemaError) -> Bool {
        var seen: Set<Pair> = []
        var pending = [root]
        while let next = pending.popLast() {
            try budget.spend()
            if self.known[next] == false { return false }
            let left = try SchemaView(next.left).resolved(&budget).schema
            let right = try SchemaView(next.right).resolved(&budget).schema
            let pair = Pair(left: left, right: right)
            if left == right || self.known[pair] == true || !seen.insert(pair).inserted { continue }
            try budget.spend(min(left.steps, right.steps) - 1)
            guard left.rules == right.rules, left.references.count == right.references.count, !left.misreads(right)
            else { return false }
            pending += zip(left.children + left.references, right.children + right.references).map(Pair.init)
        }
        for pair in seen { self.known[pair] = true }
        return true
    }
}
