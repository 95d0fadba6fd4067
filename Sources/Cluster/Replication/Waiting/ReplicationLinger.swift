package import Core

/// How soon the fetches that wait for appended records must be woken.
package enum AppendUrgency: Equatable, Sendable {
    /// The writer may be waiting for the response in order to write more.
    case immediate
    /// A few records of a producer that writes rarely. They may wait for those of other producers.
    case mayLinger

    /// Larger requests cost more than the fetches that copy them.
    private static let lingeringBytesMax = 16 * 1024
    /// The linger takes at most this fraction of the time between two requests, so it cannot limit a producer's rate.
    private static let pausesPerLinger: Int64 = 10

    /// The urgency of a produce request.
    ///
    /// - Parameter pause: the time since the connection's previous produce request; nil for its first one.
    package init(requestBytes: Int, pause: Interval?, linger: Interval) {
        let isRare = pause.map { $0.nanoseconds / Self.pausesPerLinger >= linger.nanoseconds } ?? false
        self = linger > .zero && isRare && requestBytes <= Self.lingeringBytesMax ? .mayLinger : .immediate
    }
}

/// Lets the records of many occasional producers share one fetch of each follower.
///
/// Otherwise each of their requests causes a round trip to every follower, which costs five times as much as the request.
/// For such records, a broker wakes fetches about once in `interval`. After a quiet interval they do not wait at all.
///
/// Transitions: idle -> lingering (`appended` within an interval) -> idle (`release`).
package struct ReplicationLinger: Sendable {
    package enum OnAppend: Equatable, Sendable {
        /// Wake the fetches now.
        case wake
        /// The fetches were stored. Call `release` at this time.
        case setTimer(Instant)
        /// The fetches were stored, and a timer is already set.
        case wait
    }

    private let interval: Interval
    private var fetches: [FetchWaiterID] = []
    /// The earliest time to wake fetches again.
    private var nextWake = Instant(nanoseconds: .min)

    package init(interval: Interval) {
        self.interval = interval
    }

    package var isLingering: Bool { !self.fetches.isEmpty }

    /// How much earlier the linger ends when this broker appends as a follower. Its own records then share that flush, and the
    /// brokers fall into step.
    package var earlyMax: Interval { Interval(nanoseconds: self.interval.nanoseconds / 2) }

    /// Records that may linger were appended, and `fetches` wait for them.
    package mutating func appended(waking fetches: [FetchWaiterID], now: Instant) -> OnAppend {
        precondition(!fetches.isEmpty, "no fetch waits for the records")
        guard !self.isLingering else {
            self.fetches += fetches
            return .wait
        }
        guard now < self.nextWake else {
            self.nextWake = now + self.interval
            return .wake
        }
        self.fetches = fetches
        return .setTimer(self.nextWake)
    }

    /// The timer has fired, or urgent records were appended for which the same fetches may wait. Returns the fetches to
    /// wake; none if the linger lasts beyond `limit`.
    package mutating func release(
        now: @autoclosure () -> Instant, ifDueBy limit: Instant = .distantFuture
    ) -> [FetchWaiterID] {
        guard self.isLingering, self.nextWake <= limit else { return [] }
        self.nextWake = now() + self.interval
        defer { self.fetches = [] }
        return self.fetches
    }
}
