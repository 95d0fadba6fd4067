extension Array {
    /// The elements whose sizes fit into `limit`, in their order. If not all do, each owner gets an equal share for its first
    /// elements, and what one does not need goes to the others.
    ///
    /// - Parameter owner: called only if the limit is exceeded.
    package func fairlyLimited(
        to limit: Int, size: (Element) -> Int = { _ in 1 }, owner: (Element) -> some Hashable
    ) -> [Element] {
        let sizes = self.map(size)
        guard sizes.reduce(0, +) > limit else { return self }
        let demands = Dictionary(grouping: self.indices) { owner(self[$0]) }.values
            .map { indices in (indices: indices, size: indices.reduce(0) { $0 + sizes[$1] }) }
            .sorted { ($0.size, $0.indices[0]) < ($1.size, $1.indices[0]) }
        var kept: [Int] = []
        var left = limit
        for (rank, demand) in demands.enumerated() {
            let reserved = left - left / (demands.count - rank)
            for index in demand.indices where left - sizes[index] >= reserved {
                left -= sizes[index]
                kept.append(index)
            }
        }
        return kept.sorted().map { self[$0] }
    }
}
