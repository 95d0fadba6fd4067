/// A few seeds of a range that together run every workload a given number of times.
package struct SeedChoice {
    /// The chosen seeds that have each workload of the range, in ascending order. A workload has fewer than were asked
    /// for only if the range has no more.
    package private(set) var seedsByWorkload: [String: [UInt64]] = [:]

    /// - Parameter workloads: the names of the workloads of a seed.
    package init(from range: ClosedRange<UInt64>, each count: Int, workloads: (UInt64) -> Set<String>) {
        var candidates = range.map { (seed: $0, workloads: workloads($0)) }
        var chosen: [String: [UInt64]] = [:]
        func gain(of names: Set<String>) -> Int { names.count { chosen[$0, default: []].count < count } }
        // The next seed is the lowest of those that add the most.
        while let best = candidates.indices.max(by: {
            gain(of: candidates[$0].workloads) < gain(of: candidates[$1].workloads)
        }),
            gain(of: candidates[best].workloads) > 0
        {
            let (seed, names) = candidates.remove(at: best)
            for name in names { chosen[name, default: []].append(seed) }
        }
        self.seedsByWorkload = chosen.mapValues { $0.sorted() }
    }

    /// All chosen seeds, in ascending order.
    package var seeds: [UInt64] { Set(self.seedsByWorkload.values.joined()).sorted() }
}
