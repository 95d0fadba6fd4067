package import Core

/// Decides when a broker inspects the cluster.
///
/// Transitions:
/// - idle -> inspecting: the broker has become the inspector, an interval has elapsed, or the metadata has changed.
/// - inspecting -> idle: the inspection is committed.
/// - inspecting, testing -> failed: the log did not commit.
/// - failed -> testing: after a delay. A finding that is appended during an outage would be sent after its end, so the
///   inspector writes no further ones until the log commits again.
/// - testing -> idle: the log commits. A whole inspection is due.
package struct InspectionSchedule: Sendable {
    package enum Scope: Sendable {
        case whole
        /// Between two intervals, and without the groups: their rules measure progress from one interval to the next.
        case nodes
    }

    package enum Step: Equatable, Sendable {
        /// Another broker is the inspector.
        case standBy
        /// Ask again at this time, or at the next event.
        case wait(until: Instant?)
        /// These two must be followed by `ended`.
        case inspect(Scope)
        case testLog
    }

    private enum State: Equatable {
        case idle
        case inspecting(Scope)
        case failed(retryAt: Instant)
        case testing
    }

    /// The changes of this time are inspected together.
    private let delay: Interval
    private var state = State.idle
    private var isWholeDue = true
    private var changeDue: Instant?
    /// Voters and probes show the effect of a change later than the metadata does.
    private var followUpDue: Instant?

    package init(pace: Pace) { self.delay = .milliseconds(max(100, pace.minutes(1).milliseconds / 60)) }

    package mutating func intervalElapsed() {
        if self.state != .inspecting(.whole) { self.isWholeDue = true }
    }

    /// A broker, a leader or an ISR has changed.
    package mutating func metadataChanged(now: Instant) {
        self.changeDue = self.changeDue ?? now + self.delay
        self.followUpDue = now + .milliseconds(12 * self.delay.milliseconds)
    }

    package mutating func ended(isCommitted: Bool, now: Instant) {
        self.state = isCommitted ? .idle : .failed(retryAt: now + self.delay)
        if !isCommitted { self.isWholeDue = true }
    }

    package mutating func next(isInspector: Bool, now: Instant) -> Step {
        guard isInspector else {
            self.isWholeDue = true
            return .standBy
        }
        switch self.state {
        case .inspecting, .testing:
            return .wait(until: nil)
        case .failed(let retryAt):
            precondition(self.isWholeDue, "a whole inspection must follow a failure")
            guard now >= retryAt else { return .wait(until: retryAt) }
            self.state = .testing
            return .testLog
        case .idle:
            let due = self.changeDue ?? self.followUpDue
            guard self.isWholeDue || now >= due ?? .distantFuture else { return .wait(until: due) }
            let scope: Scope = self.isWholeDue ? .whole : .nodes
            self.state = .inspecting(scope)
            self.isWholeDue = false
            self.changeDue = nil
            self.followUpDue = self.followUpDue.flatMap { $0 > now ? $0 : nil }
            return .inspect(scope)
        }
    }
}
