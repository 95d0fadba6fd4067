import Core

/// One check of whether a reader accepts the data of a writer.
///
/// The functions that compare return nothing. They call `report`, which marks the pair in progress as failed.
final class Comparison {
    var budget: Budget
    var patterns = PatternCache()
    var equality = SchemaEquality()
    var coverages: [Subschema: Coverage] = [:]
    private var states: [Pair: State] = [:]
    /// The pairs found compatible, in that order.
    private var accepted: [Pair] = []
    private var reasons: [String] = []
    private var path: [Step] = []
    private var hasFailed = false
    /// Set while a branch is only being tried, so that its conflicts give no reasons.
    private var isProbing = false
    private var depth = 0
    /// How many properties and elements lie between the root of the data and the pair in progress.
    private var dataDepth = 0

    private struct Pair: Hashable {
        let reader: SchemaView
        let writer: SchemaView
    }

    private enum State {
        /// `isAssumed` is set once another pair has relied on this one.
        case inProgress(dataDepth: Int, isAssumed: Bool)
        case compatible
        case incompatible(isReported: Bool)
    }

    /// A keyword on the path to a conflict, with the name or position after it.
    struct Step {
        let keyword: String
        let name: ExactText?

        init(_ keyword: String, _ name: ExactText? = nil) {
            self.keyword = keyword
            self.name = name
        }
    }

    /// Limits the stack. It allows four comparisons for each level of the deepest schema.
    private static let depthMax = 4 * SchemaLimits.depthMax + 4

    init(budget: Budget) { self.budget = budget }

    func conflicts(reader: Subschema, writer: Subschema) throws(SchemaError) -> [String] {
        if try self.equality.holds([reader], [writer], &self.budget) { return [] }
        try self.compare(SchemaView(reader), SchemaView(writer))
        precondition(self.hasFailed != self.reasons.isEmpty)
        return self.reasons
    }

    /// Whether further conflicts of the pair in progress would change nothing.
    var isSettled: Bool { self.hasFailed && (self.isProbing || self.reasons.count == SchemaLimits.conflictsMax) }

    func report(_ cause: @autoclosure () -> String, at step: Step? = nil) {
        self.hasFailed = true
        guard !self.isSettled else { return }
        let steps = self.path + (step.map { [$0] } ?? [])
        let tokens = steps.flatMap { [$0.keyword, $0.name?.pointerToken] }.compactMap { $0 }
        self.reasons.append("\((["#"] + tokens).joined(separator: "/")): \(cause())")
    }

    /// Whether the reader reads the writer. A conflict does not count against the pair in progress.
    func probe(_ reader: SchemaView, _ writer: SchemaView) throws(SchemaError) -> Bool {
        let hadFailed = self.hasFailed
        let wasProbing = self.isProbing
        defer {
            self.hasFailed = hadFailed
            self.isProbing = wasProbing
        }
        self.hasFailed = false
        self.isProbing = true
        try self.compare(reader, writer)
        return !self.hasFailed
    }

    /// Compares the schemas of a property or an element. All of `writers` apply to it, so reading one is enough.
    func comparePart(_ reader: Subschema, _ writers: [Subschema], at step: Step) throws(SchemaError) {
        guard !self.isSettled else { return }
        self.dataDepth += 1
        defer { self.dataDepth -= 1 }
        for writer in writers.dropFirst() where try self.probe(SchemaView(reader), SchemaView(writer)) { return }
        try self.compare(SchemaView(reader), SchemaView(writers.first ?? reader.open), at: step)
    }

    func compare(_ reader: SchemaView, _ writer: SchemaView, at step: Step? = nil) throws(SchemaError) {
        guard !self.isSettled else { return }
        try self.budget.spend()
        if let step { self.path.append(step) }
        defer { if step != nil { self.path.removeLast() } }
        let pair = Pair(reader: try reader.resolved(&self.budget), writer: try writer.resolved(&self.budget))
        if pair.reader.schema.misreads(pair.writer.schema) {
            return self.report("the reader has another scale, time unit or logical type than the writer")
        }
        if pair.reader.parts.isEmpty || pair.writer.schema.isFalse || pair.reader == pair.writer { return }
        if pair.reader.schema.isFalse { return self.report("the writer allows a value here, but the reader does not") }
        if try self.isKnown(pair) { return }
        guard self.depth < Self.depthMax else {
            throw SchemaError(.tooLarge, "the check is nested more than \(Self.depthMax) schemas deep")
        }
        let hadFailed = self.hasFailed
        let acceptedCount = self.accepted.count
        self.states[pair] = .inProgress(dataDepth: self.dataDepth, isAssumed: false)
        self.hasFailed = false
        self.depth += 1
        try self.compareShapes(pair.reader, pair.writer)
        self.depth -= 1
        self.finish(pair, acceptedCount: acceptedCount)
        self.hasFailed = self.hasFailed || hadFailed
    }

    func areEqual(_ first: SchemaView, _ second: SchemaView) throws(SchemaError) -> Bool {
        let isEqual = try self.equality.holds([first.schema], [second.schema], &self.budget)
        return isEqual && first.parts == second.parts && first.types == second.types
    }

    /// Applies the result of a pair that was met before.
    private func isKnown(_ pair: Pair) throws(SchemaError) -> Bool {
        switch self.states[pair] {
        case nil: return false
        case .compatible: return true
        case .incompatible(let isReported):
            guard isReported || self.isProbing else { return false }
            self.hasFailed = true
        case .inProgress(let dataDepth, _) where dataDepth < self.dataDepth:
            self.states[pair] = .inProgress(dataDepth: dataDepth, isAssumed: true)
        case .inProgress:
            // A cycle that never enters the data proves nothing. Otherwise every reader would read `{"$ref": "#"}`.
            if try !self.areEqual(pair.reader, pair.writer) {
                self.report("the reader or the writer has a cycle of references here, and the two differ")
            }
        }
        return true
    }

    private func finish(_ pair: Pair, acceptedCount: Int) {
        guard self.hasFailed else {
            self.states[pair] = .compatible
            self.accepted.append(pair)
            return
        }
        // The pairs accepted in the meantime may rest on this one. Failures stay, because no assumption causes one.
        if case .inProgress(_, true) = self.states[pair] {
            for other in self.accepted[acceptedCount...] { self.states[other] = nil }
            self.accepted.removeSubrange(acceptedCount...)
        }
        self.states[pair] = .incompatible(isReported: !self.isProbing)
    }
}
