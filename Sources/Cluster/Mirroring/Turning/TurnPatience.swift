package import Core

/// Why a turn cannot take its next step.
package struct TurnHalt: Error, Equatable, Sendable {
    package var differences: [Difference]
    /// Whether an operator must act. Otherwise time may mend it.
    package var isRefusal: Bool

    package init(_ differences: [Difference], isRefusal: Bool) {
        self.differences = differences
        self.isRefusal = isRefusal
    }

    package static func refusal(_ reason: String, topic: String? = nil) -> TurnHalt {
        TurnHalt([Difference(topic, nil, reason)], isRefusal: true)
    }

    package static func delay(_ reason: String, topic: String? = nil) -> TurnHalt {
        TurnHalt([Difference(topic, nil, reason)], isRefusal: false)
    }

    /// Throws the differences, if there are any.
    package static func require(none differences: [Difference], isRefusal: Bool) throws(TurnHalt) {
        if !differences.isEmpty { throw TurnHalt(differences, isRefusal: isRefusal) }
    }
}

/// Decides when one step of a turn is tried again.
package struct TurnPatience: Sendable {
    private var since: Instant?
    private var wasRefused = false

    package init() {}

    /// The pause before the next attempt; nil to give up.
    ///
    /// A refusal counts only if it is repeated, because a broker on either side may have old metadata.
    package mutating func pause(after halt: TurnHalt, limit: Interval, now: Instant) -> Interval? {
        let since = self.since ?? now
        let isRepeated = halt.isRefusal && self.wasRefused
        self.since = since
        self.wasRefused = halt.isRefusal
        let waited: Interval = now - since
        guard !isRepeated, waited < limit else { return nil }
        return Interval.milliseconds(halt.isRefusal ? 500 : min(50 + waited.milliseconds / 4, 1000))
    }
}
