import Core

/// The transactions of a log whose marker is not replicated, reduced to what the last stable offset depends on. On average,
/// a change takes constant time.
struct UnreplicatedTransactions: Hashable, Sendable {
    private struct Span: Hashable, Sendable {
        var firstOffset: Offset
        var markerOffset: Offset
    }

    /// Both offsets ascend. A transaction that lies within another one is left out, because it is stable earlier.
    private var spans: ArraySlice<Span> = []

    /// The lowest first offset.
    var firstOffset: Offset? { self.spans.first?.firstOffset }

    /// Adds a transaction whose marker follows all others.
    mutating func append(firstOffset: Offset, markerOffset: Offset) {
        while let last = self.spans.last, last.firstOffset >= firstOffset { self.spans.removeLast() }
        self.spans.append(Span(firstOffset: firstOffset, markerOffset: markerOffset))
    }

    /// Removes the transactions whose marker is below `offset`.
    mutating func removeEnded(below offset: Offset) {
        while let first = self.spans.first, first.markerOffset < offset { self.spans.removeFirst() }
    }
}
