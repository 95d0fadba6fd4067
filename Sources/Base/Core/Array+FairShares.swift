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
        var isKept = sizes.map { _ in false }
        var left = limit
        func keep(_ indices: [Int], sparing reserved: Int) {
            for index in indices where !isKept[index] && left - sizes[index] >= reserved {
                left -= sizes[index]
                isKept[index] = true
            }
        }
        for (rank, demand) in demands.enumerated() {
            keep(demand.indices, sparing: left - left / (demands.count - rank))
        }
        // An element that is larger than a share may fit into the rest.
        for demand in demands { keep(demand.indices, sparing: 0) }
        return zip(self, isKept).filter(\.1).map(\.0)
    }
}
