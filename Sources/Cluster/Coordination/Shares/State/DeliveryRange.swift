package import Core

/// The stored state of consecutive offsets of a share partition.
package struct DeliveryRange: Hashable, Sendable {
    /// The raw values are defined by the protocol. Acquisitions are never stored.
    package struct State: RawRepresentable, Hashable, Sendable {
        package var rawValue: Int8

        package init(rawValue: Int8) { self.rawValue = rawValue }

        package static let available = State(rawValue: 0)
        package static let acknowledged = State(rawValue: 2)
        /// The record waits for its dead letter (KIP-1191).
        package static let archiving = State(rawValue: 3)
        package static let archived = State(rawValue: 4)

        /// Whether the start offset may pass the record.
        package var isFinished: Bool { self.rawValue >= Self.acknowledged.rawValue && self != .archiving }
    }

    package var firstOffset: Offset
    /// Inclusive.
    package var lastOffset: Offset
    package var state: State
    package var deliveryCount: Int16

    package init(firstOffset: Offset, lastOffset: Offset, state: State, deliveryCount: Int16) {
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.state = state
        self.deliveryCount = deliveryCount
    }

    /// Where ranges overlap, the one with the higher rank counts, whichever was written later.
    fileprivate var rank: (Int16, Int8) { (self.deliveryCount, self.state.rawValue) }

    fileprivate func part(_ first: Offset, _ last: Offset) -> DeliveryRange {
        DeliveryRange(firstOffset: first, lastOffset: last, state: self.state, deliveryCount: self.deliveryCount)
    }
}

extension [DeliveryRange] {
    /// Adds `ranges`, which may be in any order and may overlap, and drops all offsets below `startOffset`.
    ///
    /// This array must be ascending without overlaps, and is so afterwards. Equal neighbours are joined.
    package mutating func merge(_ ranges: [DeliveryRange], from startOffset: Offset) {
        self.removeFirst(self.partitioningIndex { $0.lastOffset >= startOffset })
        if let first = self.first, first.firstOffset < startOffset { self[0].firstOffset = startOffset }
        let valid = ranges.compactMap { range -> DeliveryRange? in
            let first = Swift.max(range.firstOffset, startOffset, 0)
            let last = Swift.min(range.lastOffset, Offset(.max - 1))
            return first <= last ? range.part(first, last) : nil
        }
        let added = Self.flattened(valid[...])
        guard let first = added.first, let last = added.last else { return }
        let from = self.partitioningIndex { $0.lastOffset + 1 >= first.firstOffset }
        let to = self.partitioningIndex { $0.firstOffset > last.lastOffset + 1 }
        self.replaceSubrange(from..<to, with: Self.overlay(Array(self[from..<to]), added))
    }

    /// The parts that are among `offsets`.
    func clamped(to offsets: Range<Offset>) -> [DeliveryRange] {
        self.compactMap { (range: DeliveryRange) -> DeliveryRange? in
            let first: Offset = Swift.max(range.firstOffset, offsets.lowerBound)
            let last: Offset = Swift.min(range.lastOffset, offsets.upperBound - 1)
            return first <= last ? range.part(first, last) : nil
        }
    }

    private static func flattened(_ ranges: ArraySlice<DeliveryRange>) -> [DeliveryRange] {
        guard !zip(ranges, ranges.dropFirst()).allSatisfy({ $0.lastOffset < $1.firstOffset }) else {
            return Array(ranges)
        }
        let middle = ranges.startIndex + ranges.count / 2
        return Self.overlay(Self.flattened(ranges[..<middle]), Self.flattened(ranges[middle...]))
    }

    /// Both arguments and the result are ascending without overlaps.
    private static func overlay(_ left: [DeliveryRange], _ right: [DeliveryRange]) -> [DeliveryRange] {
        var left = left[...]
        var right = right[...]
        var result: [DeliveryRange] = []
        result.reserveCapacity(left.count + right.count)
        while var one = left.first, var other = right.first {
            if other.firstOffset < one.firstOffset {
                swap(&left, &right)
                swap(&one, &other)
            }
            let isShared = one.firstOffset == other.firstOffset
            let last = Swift.min(one.lastOffset, isShared ? other.lastOffset : other.firstOffset - 1)
            result.extend((isShared && other.rank > one.rank ? other : one).part(one.firstOffset, last))
            left.drop(through: last)
            right.drop(through: last)
        }
        for range in left + right { result.extend(range) }
        return result
    }

    /// Appends a range, or lengthens the last one.
    mutating func extend(_ range: DeliveryRange) {
        guard let last = self.last, last.lastOffset + 1 == range.firstOffset, last.rank == range.rank else {
            return self.append(range)
        }
        self[self.count - 1].lastOffset = range.lastOffset
    }
}

extension ArraySlice<DeliveryRange> {
    /// `offset` must not be after the first range.
    fileprivate mutating func drop(through offset: Offset) {
        guard let first = self.first, first.firstOffset <= offset else { return }
        if first.lastOffset == offset { self.removeFirst() } else { self[self.startIndex].firstOffset = offset + 1 }
    }
}
