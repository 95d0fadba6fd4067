package import ApusCore

/// Numbers of blocks, by the reason to keep them. They are a budget, a limit or a demand.
package struct CacheSizes: Hashable, Sendable {
    /// Blocks that a reader will reach.
    package var hot: Int
    /// Blocks that are read from the disk ahead of a reader.
    package var cold: Int
    /// The newest blocks that no known reader needs.
    package var tail: Int

    package init(hot: Int = 0, cold: Int = 0, tail: Int = 0) {
        precondition(hot >= 0 && cold >= 0 && tail >= 0)
        self.hot = hot
        self.cold = cold
        self.tail = tail
    }

    package static func += (sum: inout CacheSizes, part: CacheSizes) {
        sum = CacheSizes(hot: sum.hot + part.hot, cold: sum.cold + part.cold, tail: sum.tail + part.tail)
    }

    /// A limit for each demand on this budget. Accounts get equal shares, and so do the replicas of an account. What one does
    /// not need goes to the others. The tail serves no account, so all replicas share it.
    package func divided(among demands: [CacheDemand]) -> [CacheSizes] {
        let byAccount = Dictionary(grouping: demands, by: \.account)
        func limits(_ size: (CacheSizes) -> Int) -> [Account?: Int] {
            let sizes = byAccount.mapValues { $0.map { size($0.sizes) } }
            let share = Self.limit(for: sizes.values.map { $0.reduce(0, +) }, within: size(self))
            return sizes.mapValues { Self.limit(for: $0, within: share) }
        }
        let hot = limits(\.hot)
        let cold = limits(\.cold)
        let tail = Self.limit(for: demands.map(\.sizes.tail), within: self.tail)
        return demands.map { CacheSizes(hot: hot[$0.account] ?? 0, cold: cold[$0.account] ?? 0, tail: tail) }
    }

    /// The highest common limit with which the demands fit, even if the largest one grows.
    private static func limit(for demands: [Int], within budget: Int) -> Int {
        var rest = budget
        var count = max(1, demands.count)
        for demand in demands.sorted().dropLast() {
            guard demand <= rest / count else { break }
            rest -= demand
            count -= 1
        }
        return rest / count
    }
}

/// What a replica would keep if it had the budget to itself.
package struct CacheDemand: Hashable, Sendable {
    package let sizes: CacheSizes
    /// The account of the reader that is furthest behind; nil if that is a broker, or if there is no reader.
    package let account: Account?

    package init(_ sizes: CacheSizes, for account: Account?) {
        self.sizes = sizes
        self.account = account
    }
}
