package import Core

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
        let accounts = Dictionary(grouping: demands.indices) { demands[$0].account }.values.sorted { $0[0] < $1[0] }
        var limits = demands.map { _ in CacheSizes() }
        // A replica tries to keep in the later budgets what does not fit into an earlier one.
        var excess = demands.map { _ in 0 }
        for (cache, groups) in [(\CacheSizes.cold, accounts), (\.hot, accounts), (\.tail, [Array(demands.indices)])] {
            let wanted = demands.indices.map { demands[$0].sizes[keyPath: cache] + excess[$0] }
            let sizes = groups.map { $0.map { wanted[$0] } }
            let shares = Self.limits(for: sizes.map { $0.reduce(0, +) }, within: self[keyPath: cache])
            for (group, replicas) in groups.enumerated() {
                for (replica, limit) in zip(replicas, Self.limits(for: sizes[group], within: shares[group])) {
                    limits[replica][keyPath: cache] = limit
                    excess[replica] += max(0, demands[replica].sizes[keyPath: cache] - limit)
                }
            }
        }
        return limits
    }

    /// The highest common limit with which the demands fit, even if the largest one grows. What cannot be divided goes to the
    /// largest demands, because there may be more of them than blocks.
    private static func limits(for demands: [Int], within budget: Int) -> [Int] {
        var unmet = demands.indices.sorted { demands[$0] < demands[$1] }[...]
        var rest = budget
        while unmet.count > 1, let smallest = unmet.first, demands[smallest] <= rest / unmet.count {
            rest -= demands[unmet.removeFirst()]
        }
        let (share, remainder) = rest.quotientAndRemainder(dividingBy: max(1, unmet.count))
        var limits = demands.map { _ in share }
        for index in unmet.suffix(remainder) { limits[index] += 1 }
        return limits
    }
}

/// What a replica would keep if it had the budget to itself.
package struct CacheDemand: Hashable, Sendable {
    package let sizes: CacheSizes
    /// The account of the consumer that is furthest behind; nil if there is none.
    package let account: Account?

    package init(_ sizes: CacheSizes, for account: Account?) {
        self.sizes = sizes
        self.account = account
    }
}
