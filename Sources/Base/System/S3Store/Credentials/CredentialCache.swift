package import Core
import Synchronization

/// Keeps the current credentials and renews them in the background, so that requests wait only if there are none.
package final class CredentialCache: Sendable {
    package typealias Outcome = Result<Credentials, CredentialError>
    package typealias Completion = @Sendable (Outcome) -> Void

    private struct State {
        /// The latest credentials, or the latest error if there never were any.
        var outcome: Outcome?
        var askedAt: Timestamp?
        var isRejected = false
        /// The requests that wait for the renewal in progress; nil if there is none.
        var waiting: [Completion]?
    }

    /// Credentials are renewed this long before they expire, and read again this often if they do not.
    private static let margin = Interval.seconds(300)
    /// The shortest time between two questions to the source.
    private static let pause = Interval.seconds(1)
    /// The same while the credentials still work.
    private static let backgroundPause = Interval.seconds(10)

    private let state = Mutex(State())
    private let resolve: @Sendable (@escaping Completion) -> Void

    /// - Parameter resolve: asks the source, without blocking.
    package init(resolve: @escaping @Sendable (@escaping Completion) -> Void) {
        self.resolve = resolve
    }

    /// Calls `completion` at once if the credentials are good, and otherwise after a renewal. If that fails, it gets the
    /// old ones, and the store decides.
    package func current(at now: Timestamp, completion: @escaping Completion) {
        let (ready, renews) = self.state.withLock { state -> (Outcome?, Bool) in
            // The wall clock may have been set back.
            let age = state.askedAt.map { Interval.milliseconds(abs(now.rawValue - $0.rawValue)) } ?? Self.margin
            var (isGood, isDue) = (false, age >= Self.pause)
            if case .success(let credentials) = state.outcome, !state.isRejected {
                let left = credentials.expiry.map { Interval.milliseconds($0.rawValue - now.rawValue) }
                isGood = left.map { $0 > .zero } ?? true
                if isGood {
                    isDue = left.map { $0 <= Self.margin && age >= Self.backgroundPause } ?? (age >= Self.margin)
                }
            }
            let renews = isDue && state.waiting == nil
            if renews { (state.waiting, state.askedAt) = ([], now) }
            guard !isGood, state.waiting != nil else { return (state.outcome, renews) }
            state.waiting?.append(completion)
            return (nil, renews)
        }
        if renews { self.resolve(self.renewed) }
        if let ready { completion(ready) }
    }

    /// The store has rejected these credentials, so the next request asks the source again.
    package func reject(_ credentials: Credentials) {
        self.state.withLock { if $0.outcome == .success(credentials) { $0.isRejected = true } }
    }

    @Sendable private func renewed(_ new: Outcome) {
        let (outcome, waiting) = self.state.withLock { state in
            var outcome = new
            if case .failure = new, case .success(let old) = state.outcome, !state.isRejected {
                outcome = .success(old)
            }
            defer { state = State(outcome: outcome, askedAt: state.askedAt) }
            return (outcome, state.waiting ?? [])
        }
        for completion in waiting { completion(outcome) }
    }
}
