/// Shrinks a failure: removes events, faults and clients as long as the same invariant is violated.
///
/// Each step runs the whole simulation again. The same seed with the same narrowing always has the same result.
package struct Shrinker {
    private let seed: UInt64
    private let invariant: String
    /// Runs a simulation and returns the violated invariant with the number of events before all faults ended; nil if
    /// nothing is violated.
    private let live: (Narrowing) -> (invariant: String, events: UInt64)?
    /// The maximum number of further simulations.
    private var budget: Int
    package private(set) var narrowing: Narrowing
    /// The number of steps in the complete fault plan.
    private let stepCount: Int

    package init(
        seed: UInt64, invariant: String, narrowing: Narrowing, stepCount: Int, budget: Int = 60,
        live: @escaping (Narrowing) -> (invariant: String, events: UInt64)?
    ) {
        self.seed = seed
        self.invariant = invariant
        self.narrowing = narrowing
        self.stepCount = stepCount
        self.budget = budget
        self.live = live
    }

    /// Removes parts until no part can be removed or the budget is used up.
    package mutating func shrink() -> Narrowing {
        self.dropClients()
        self.shorten()
        self.dropSteps()
        self.shorten()
        return self.narrowing
    }

    private mutating func accepts(_ candidate: Narrowing) -> Bool {
        guard self.budget > 0, candidate != self.narrowing else { return false }
        self.budget -= 1
        guard let lived = self.live(candidate), lived.invariant == self.invariant else { return false }
        self.narrowing = candidate
        return true
    }

    private mutating func dropClients() {
        let changes: [(inout Narrowing) -> Void] = [
            { $0.withoutAdmin = true }, { $0.withoutGroups = true }, { $0.withoutTransactions = true },
            { $0.withoutCompaction = true }, { $0.withoutRetention = true }, { $0.withoutQuotas = true },
            { $0.readersMax = 0 }, { $0.withoutRestarts = true }, { $0.writersMax = 1 },
            { $0.withoutDead = true },
        ]
        for change in changes {
            var candidate = self.narrowing
            change(&candidate)
            _ = self.accepts(candidate)
        }
    }

    private mutating func shorten() {
        while let events = self.narrowing.events, events > 200 {
            var candidate = self.narrowing
            candidate.events = events / 2
            if self.accepts(candidate) { continue }
            candidate.events = events / 4 * 3
            if !self.accepts(candidate) { return }
        }
    }

    /// Tries to remove halves of the remaining faults, then quarters, and so on down to single ones.
    private mutating func dropSteps() {
        var size = max(1, self.kept.count / 2)
        while size >= 1, self.budget > 0 {
            var start = 0
            while start < self.kept.count, self.budget > 0 {
                var candidate = self.narrowing
                var steps = self.kept
                steps.removeSubrange(start..<min(start + size, steps.count))
                candidate.steps = steps
                if !self.accepts(candidate) { start += size }
            }
            if size == 1 { return }
            size /= 2
        }
    }

    private var kept: [Int] { self.narrowing.steps ?? Array(0..<self.stepCount) }
}
