import Core
import Synchronization

/// The first failure of a run, and the delays caused by the machine.
final class FuzzVerdict: Sendable {
    private struct State {
        var failure: String?
        var hasEnded = false
        var lateness = 0.0
        var longestWait = AnswerWait()
        var honestRounds = 0
        var largestNode = 0
    }

    private let state = Mutex(State())

    var failure: String? { self.state.withLock { $0.failure } }

    /// Whether the run has ended.
    var hasEnded: Bool { self.state.withLock { $0.hasEnded || $0.failure != nil } }

    func end() { self.state.withLock { $0.hasEnded = true } }

    /// Only the first failure is recorded, because later ones usually result from it.
    func fail(_ what: String) {
        self.state.withLock { state in
            if state.failure == nil, !state.hasEnded { state.failure = what }
        }
    }

    /// A sleep took this much longer than requested, because the CPU is busy. Decays over time.
    func wasLate(by seconds: Double) {
        self.state.withLock { $0.lateness = max(seconds, $0.lateness * 0.98) }
    }

    /// Records the resident memory of a node. Fails if it is above `limit`.
    func noteMemory(_ bytes: Int, limit: Int, node: Int) {
        self.state.withLock { $0.largestNode = max($0.largestNode, bytes) }
        if bytes > limit { self.fail("node \(node) has grown to \(bytes >> 20) MB") }
    }

    /// Records the response time of a regular client. Fails if it is above `limit` and not explained by the machine's
    /// own delays.
    func waited(_ wait: AnswerWait, limit: Double, node: Int) {
        let allowed = self.state.withLock { state in
            state.honestRounds += 1
            if wait.seconds > state.longestWait.seconds { state.longestWait = wait }
            return limit + state.lateness * 8
        }
        if wait.seconds > allowed {
            self.fail("node \(node) kept an honest client waiting for \(wait.seconds) s, for an answer to \(wait.api)")
        }
    }

    var summary: String {
        self.state.withLock { state in
            "\(state.honestRounds) rounds of honest clients, who waited for \(Int(state.longestWait.seconds * 1000)) ms "
                + "at most (\(state.longestWait.api)); no node above \(state.largestNode >> 20) MB"
        }
    }
}
