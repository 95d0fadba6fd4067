package import Core

/// Decides how long a comparison of two logs waits for the next records of one side.
package struct ComparisonPatience: Sendable {
    package enum Step: Equatable, Sendable {
        case fetchAgain
        case findLeader
        /// The log ends in a gap, and has nothing more to compare.
        case finish
        /// Retention has deleted the records.
        case startOver
        case fail(ErrorCode)
    }

    private let isCompacted: Bool
    private var deadline: Instant
    private var throttled = Interval.zero

    /// How long a side may return nothing, apart from throttle times.
    package static let silenceMax = Interval.seconds(30)
    /// How long a side may throttle without returning records.
    package static let throttleMax = Interval.seconds(300)

    package init(isCompacted: Bool, now: Instant) {
        self.isCompacted = isCompacted
        self.deadline = now + Self.silenceMax
    }

    /// Takes a response without records, and returns the step that follows after its throttle time `pause`.
    ///
    /// - Parameter error: nil if the response lacks the partition.
    /// - Throws: if the throttle times would reach `throttleMax`.
    package mutating func receivedNothing(
        _ error: ErrorCode?, pause: Interval, askedAt: Instant, now: Instant
    ) throws(MirrorProblem) -> Step {
        // A withheld response says nothing about the partition.
        let isWithheld = error == nil && pause > .zero
        let lost = isWithheld ? pause + (now - askedAt) : pause
        self.throttled = self.throttled + lost
        self.deadline = self.deadline + lost
        guard self.throttled < Self.throttleMax else {
            throw MirrorProblem(
                "its fetches would be throttled for 5 minutes or more without records; raise the "
                    + "consumer_byte_rate or the request_percentage that applies to the mirror")
        }
        if isWithheld { return .fetchAgain }
        if error == .offsetOutOfRange { return .startOver }
        if now + pause < self.deadline { return .findLeader }
        return error == .noError && self.isCompacted ? .finish : .fail(error ?? .unknownServerError)
    }
}
