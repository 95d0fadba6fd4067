import Core
import Replicas
import System

/// Matches the regular expressions of clients with names, never on an event loop.
///
/// A match takes linear time, but with a large pattern and many long names that may still be minutes. A search that does
/// not end at once starts again behind the other slow ones, so that usual searches do not wait for them.
package struct PatternSearch: Sendable {
    private let quick: WorkInTurn
    private let slow: WorkInTurn
    private let clock: NodeClock

    private static let quickTimeMax = Interval.milliseconds(50)
    /// Includes the wait, which limits the queues. Usual patterns match millions of names in this time.
    private static let timeMax = Interval.seconds(5)

    init(threads: StorageWork, clock: NodeClock) {
        self.quick = WorkInTurn(pool: threads.pool)
        self.slow = WorkInTurn(pool: threads.pool)
        self.clock = clock
    }

    /// Calls `completion` on another thread with the matching candidates of each pattern, or with nil if the search takes too
    /// long. An invalid pattern has nil for its matches.
    package func find<Candidate: Sendable>(
        _ patterns: [String], in candidates: @escaping @Sendable () -> [Candidate],
        by name: @escaping @Sendable (Candidate) -> String, completion: @escaping @Sendable ([[Candidate]?]?) -> Void
    ) {
        @Sendable func search(_ candidates: [Candidate], until deadline: Instant) -> [[Candidate]?]? {
            let isLate = { self.clock.monotonic > deadline }
            let matches = patterns.map { pattern -> [Candidate]? in
                guard !isLate(), let expression = RegularExpression(pattern) else { return nil }
                return candidates.filter { !isLate() && expression.matches(name($0)) }
            }
            return isLate() ? nil : matches
        }
        let deadline = self.clock.monotonic + Self.timeMax
        self.quick.perform {
            let candidates = candidates()
            if let matches = search(candidates, until: min(deadline, self.clock.monotonic + Self.quickTimeMax)) {
                return completion(matches)
            }
            self.slow.perform { completion(search(candidates, until: deadline)) }
        }
    }
}
