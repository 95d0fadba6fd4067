// These replace the standard library's `sorted` in every file that imports this target, and give the same, stable order.
// The optimizer would compile the whole algorithm again for each call site, and there are hundreds.
//
// They cost two more allocations, and a call for each comparison. Where that matters, use `sort`, which is not replaced.

extension Sequence {
    /// The elements in the given order. Equal elements keep their order.
    @inlinable
    public func sorted(by areInIncreasingOrder: (Element, Element) throws -> Bool) rethrows -> [Element] {
        let elements = Array(self)
        guard elements.count > 1 else { return elements }
        return try sortedIndices(count: elements.count) { try areInIncreasingOrder(elements[$0], elements[$1]) }
            .map { elements[$0] }
    }
}

extension Sequence where Element: Comparable {
    /// The elements in ascending order. Equal elements keep their order.
    @inlinable
    public func sorted() -> [Element] { self.sorted(by: <) }
}

/// The indices below `count` in the given order. The attributes keep this code out of the targets that call it.
@usableFromInline @inline(never) @_semantics("optimize.no.crossmodule")
func sortedIndices(count: Int, by areInIncreasingOrder: (Int, Int) throws -> Bool) rethrows -> [Int] {
    var indices = Array(0..<count)
    try indices.sort(by: areInIncreasingOrder)
    return indices
}
