package import Core

// An unfinished job can hold the start offset for days. So a mirror copies the ranges too, or a failover would deliver
// all later jobs again.
extension ShareState {
    /// What a mirror copies of these offsets. Those that the start offset has passed count as finished.
    package func jobs(among offsets: Range<Offset>) -> [DeliveryRange] {
        let passed = DeliveryRange(firstOffset: 0, lastOffset: self.startOffset - 1, state: .archived, deliveryCount: 0)
        let all: [DeliveryRange] = [passed] + self.ranges
        return all.clamped(to: offsets)
    }

    /// The write that adds the `jobs` of a mirror's source; nil if it would change nothing.
    ///
    /// - Parameter offsets: those that our log has. After a failover, new records get the later ones.
    package func write(copying jobs: [DeliveryRange], among offsets: Range<Offset>) -> ShareState? {
        guard self.startOffset >= 0 else { return nil }
        var merged = self.ranges
        merged.merge(jobs.clamped(to: offsets), from: self.startOffset)
        let known = Set(self.ranges)
        let changed: [DeliveryRange] = merged.filter { !known.contains($0) }
        guard let first = changed.first else { return nil }
        precondition(first.firstOffset >= self.startOffset, "a copy brings back no job that the group has passed")
        let lengths: [Int64] = merged.filter(\.state.isFinished).map { ($0.lastOffset + 1) - $0.firstOffset }
        let count = Int32(clamping: lengths.reduce(Int64(0)) { $0.addingClamped($1) })
        return ShareState(stateEpoch: self.stateEpoch, finishedCount: count, ranges: changed)
    }
}

extension DeliveryRange {
    /// Reads a `row`. Nil if it is malformed, or has an unknown state.
    package init?(row: JSONValue) {
        let numbers: [Int64] = row.array?.compactMap(\.integer) ?? []
        let states: [State] = [.available, .acknowledged, .archiving, .archived]
        guard numbers.count == 4, let count = Int16(exactly: numbers[2]), count >= 0,
            let state = states.first(where: { Int64($0.rawValue) == numbers[3] })
        else { return nil }
        self.init(firstOffset: Offset(numbers[0]), lastOffset: Offset(numbers[1]), state: state, deliveryCount: count)
    }

    /// An array of first offset, last offset, delivery count and state.
    package var row: JSONValue {
        let numbers: [Int64] = [
            self.firstOffset.rawValue, self.lastOffset.rawValue, Int64(self.deliveryCount), Int64(self.state.rawValue),
        ]
        return JSONValue.array(numbers.map(JSONValue.integer))
    }
}
