import Core

extension Comparison {
    /// Chooses the rule by the kinds of the two schemas.
    func compareShapes(_ reader: SchemaView, _ writer: SchemaView) throws(SchemaError) {
        if reader.isConjunction {
            try self.compareConjunction(reader, writer)
        } else if reader.isUnion || (writer.isUnion && reader.branches.count > 1) {
            try self.compareUnion(reader, writer)
        } else if writer.isConjunction {
            let conjuncts = try self.charged(writer.conjuncts)
            for conjunct in conjuncts.dropFirst() where try self.probe(reader, conjunct) { return }
            try self.compare(reader, conjuncts[0])
        } else if writer.isUnion {
            let branches = try self.charged(writer.branches)
            guard branches.count == 1 else {
                return self.report("the writer has alternatives, but the reader has none")
            }
            try self.compare(reader, branches[0])
        } else if reader.parts == .not {
            let negated = SchemaView(reader.schema[reader.schema.rules.not])
            if writer.parts == .not, try self.probe(SchemaView(writer.schema[writer.schema.rules.not]), negated) {
                return
            }
            self.report("the reader excludes values that the writer allows", at: Step("not"))
        } else {
            try self.comparePlain(reader, writer.parts == .not ? SchemaView(writer.schema.open) : writer)
        }
    }

    private func charged(_ views: [SchemaView]) throws(SchemaError) -> [SchemaView] {
        try self.budget.spend(views.count)
        return views
    }

    /// Each part of the reader needs a part of the writer of its own.
    private func compareConjunction(_ reader: SchemaView, _ writer: SchemaView) throws(SchemaError) {
        let conjuncts = try self.charged(reader.conjuncts)
        var positions: [Int] = []
        for position in conjuncts.indices where try !conjuncts[position].resolved(&self.budget).parts.isEmpty {
            positions.append(position)
        }
        let firstInAllOf = conjuncts.count - reader.schema.rules.allOf.count
        func step(_ position: Int) -> Step? {
            position < firstInAllOf ? nil : Step("allOf", ExactText(String(position - firstInAllOf)))
        }
        if positions.count == 1 { return try self.compare(conjuncts[positions[0]], writer, at: step(positions[0])) }
        let offers = try self.charged(writer.conjuncts)
        var matching = Matching(leftCount: positions.count, rightCount: offers.count)
        let unmatched = try matching.firstUnmatched { left, right throws(SchemaError) in
            try self.probe(conjuncts[positions[left]], offers[right])
        } areEqual: { first, second throws(SchemaError) in
            try self.areEqual(conjuncts[positions[first]], conjuncts[positions[second]])
        }
        guard let position = unmatched.map({ positions[$0] }) else { return }
        self.report("a condition of the reader has no counterpart in the writer", at: step(position))
        if let free = matching.firstFree { try self.compare(conjuncts[position], offers[free], at: step(position)) }
    }

    /// Each branch of the writer needs a branch of the reader of its own.
    private func compareUnion(_ reader: SchemaView, _ writer: SchemaView) throws(SchemaError) {
        let offers = try self.charged(reader.branches)
        let branches = try self.charged(writer.branches)
        let isAllowed = reader.parts != .oneOf || writer.parts == .oneOf || branches.count == 1
        var matching = Matching(leftCount: isAllowed ? branches.count : 0, rightCount: offers.count)
        let unmatched = try matching.firstUnmatched { left, right throws(SchemaError) in
            try self.probe(offers[right], branches[left])
        } areEqual: { first, second throws(SchemaError) in
            try self.areEqual(branches[first], branches[second])
        }
        if isAllowed, unmatched == nil { return }
        if branches != [writer] {
            for offer in offers where try self.probe(offer, writer) { return }
        }
        if writer.isConjunction {
            for conjunct in try self.charged(writer.conjuncts) where try self.probe(reader, conjunct) { return }
        }
        let keyword = reader.parts == .oneOf ? "oneOf" : reader.parts == .anyOf ? "anyOf" : "type"
        guard let unmatched else {
            return self.report("the reader needs exactly one branch to fit, but the writer does not", at: Step(keyword))
        }
        let subject = branches.count == 1 ? "the writer's schema" : "the writer's branch \(unmatched)"
        self.report("the reader has no branch left that reads \(subject)", at: Step(keyword))
        // A branch that keeps its position is most likely the one that was changed.
        guard reader.isUnion, offers.count == branches.count, matching.isFree(unmatched) else { return }
        try self.compare(offers[unmatched], branches[unmatched], at: Step(keyword, ExactText(String(unmatched))))
    }
}

/// Pairs each item on the left with an item on the right of its own, by augmenting paths.
///
/// It asks for an edge only when it needs one. Lists in the same order take a linear number of questions.
private struct Matching {
    private var rightOfLeft: [Int?]
    private var leftOfRight: [Int?]

    typealias Edge = (_ left: Int, _ right: Int) throws(SchemaError) -> Bool

    init(leftCount: Int, rightCount: Int) {
        self.rightOfLeft = Array(repeating: nil, count: leftCount)
        self.leftOfRight = Array(repeating: nil, count: rightCount)
    }

    var firstFree: Int? { self.leftOfRight.firstIndex(of: nil) }

    func isFree(_ right: Int) -> Bool { self.leftOfRight[right] == nil }

    /// The first item on the left that no matching can add to those before it; nil if all are paired.
    ///
    /// - Parameter areEqual: compares two items on the left. An item that repeats an earlier item needs no partner.
    mutating func firstUnmatched(_ fits: Edge, areEqual: (Int, Int) throws(SchemaError) -> Bool)
        throws(SchemaError) -> Int?
    {
        items: for left in self.rightOfLeft.indices where try !self.augment(from: left, fits) {
            for earlier in 0..<left where try areEqual(earlier, left) { continue items }
            return left
        }
        return nil
    }

    private mutating func augment(from start: Int, _ fits: Edge) throws(SchemaError) -> Bool {
        let first = start == 0 ? 0 : (self.rightOfLeft[start - 1] ?? 0) + 1
        var reachedFrom: [Int: Int] = [:]
        var queue = [start][...]
        while let left = queue.popFirst() {
            for offset in self.leftOfRight.indices {
                let right = (first + offset) % self.leftOfRight.count
                // Asking first charges the budget for every turn of this loop.
                guard try fits(left, right), reachedFrom[right] == nil else { continue }
                reachedFrom[right] = left
                guard let owner = self.leftOfRight[right] else {
                    self.flip(endingAt: right, reachedFrom)
                    return true
                }
                queue.append(owner)
            }
        }
        return false
    }

    private mutating func flip(endingAt end: Int, _ reachedFrom: [Int: Int]) {
        var next: Int? = end
        while let right = next, let left = reachedFrom[right] {
            next = self.rightOfLeft[left]
            self.rightOfLeft[left] = right
            self.leftOfRight[right] = left
        }
    }
}
