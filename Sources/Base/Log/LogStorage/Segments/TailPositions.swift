import Core

/// The positions of the latest batches in the active segment, so that reads at the end of the log need no index lookup.
struct TailPositions: Sendable {
    struct Place: Hashable, Sendable {
        var baseOffset: Offset
        /// Inclusive.
        var lastOffset: Offset
        var position: Int32
        var size: Int32
    }

    /// The number of positions that are kept when old ones are removed. There are at most twice as many.
    private static let capacity = 32

    private var places: [Place] = []

    mutating func append(_ place: Place) {
        if self.places.count == 2 * Self.capacity { self.places.removeFirst(Self.capacity) }
        self.places.append(place)
    }

    mutating func removeAll() {
        self.places.removeAll(keepingCapacity: true)
    }

    mutating func removeAll(from offset: Offset) {
        while let last = self.places.last, last.lastOffset >= offset { self.places.removeLast() }
    }

    /// The first batch whose last offset is at least `offset`; nil if it is not among the latest.
    func first(atOrAfter offset: Offset) -> Place? {
        guard let oldest = self.places.first, offset >= oldest.baseOffset else { return nil }
        let index = self.places.partitioningIndex { $0.lastOffset >= offset }
        return index < self.places.count ? self.places[index] : nil
    }
}
