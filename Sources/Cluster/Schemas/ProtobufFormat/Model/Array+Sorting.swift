extension Array {
    /// Computes each key once. Equal elements keep their order.
    func sorted(byKey key: (Element) -> some Comparable) -> [Element] {
        let keys = self.map(key)
        return self.indices.sorted { keys[$0] < keys[$1] }.map { self[$0] }
    }
}
