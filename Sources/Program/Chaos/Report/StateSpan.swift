/// A period with a constant state, derived from samples. No side effects.
package struct StateSpan<State: Equatable & Sendable>: Equatable, Sendable {
    package var state: State
    package var from: Double
    package var to: Double

    /// Joins consecutive samples with the same state. A state lasts until the next sample, the last one until `end`. If
    /// `state` returns nil, the state is unknown, and there is a gap.
    package static func joined(_ samples: [Sample], end: Double, _ state: (Sample) -> State?) -> [StateSpan<State>] {
        var spans: [StateSpan<State>] = []
        for (index, sample) in samples.enumerated() {
            guard let value = state(sample) else { continue }
            let next = index + 1 < samples.count ? samples[index + 1].at : end
            if let last = spans.last, last.state == value, last.to == sample.at {
                spans[spans.count - 1].to = next
            } else {
                spans.append(StateSpan(state: value, from: sample.at, to: next))
            }
        }
        return spans
    }
}
