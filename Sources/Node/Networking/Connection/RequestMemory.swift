package import Core
import Synchronization

/// Limits the memory of the large requests that connections are receiving: `queued.max.request.bytes`. Thread-safe.
///
/// As in Kafka, a request is admitted while any memory is left, so the limit can be exceeded by one request. Waiting requests
/// are admitted in their order. An account that holds nothing is admitted up to twice the limit, so that no account can stop
/// the others.
package final class RequestMemory: Sendable {
    /// The memory for one request.
    package struct Claim: Hashable, Sendable {
        fileprivate let id: UInt64
        fileprivate let bytes: Int
        fileprivate let account: Account
    }

    private struct State {
        let bytesMax: Int
        var usedBytes = 0
        /// The number of admitted claims of each account; never 0.
        var claimCounts: [Account: Int] = [:]
        var nextID: UInt64 = 0
        /// At most one for each connection.
        var waiting: [(claim: Claim, admitted: @Sendable () -> Void)] = []

        mutating func admit(_ claim: Claim) -> Bool {
            let isAdmitted =
                self.usedBytes < self.bytesMax
                || (self.usedBytes / 2 < self.bytesMax && self.claimCounts[claim.account] == nil)
            guard isAdmitted else { return false }
            self.usedBytes += claim.bytes
            self.claimCounts[claim.account, default: 0] += 1
            return true
        }
    }

    private let state: Mutex<State>

    package init(bytesMax: Int) {
        precondition(bytesMax > 0, "the limit must be positive")
        self.state = Mutex(State(bytesMax: bytesMax))
    }

    var hasWaitingClaims: Bool { self.state.withLock { !$0.waiting.isEmpty } }

    /// Claims memory. If the request must wait, `admitted` is called later, on any thread.
    package func claim(
        _ bytes: Int, for account: Account, admitted: @escaping @Sendable () -> Void
    ) -> (claim: Claim, mustWait: Bool) {
        self.state.withLock { state in
            state.nextID += 1
            let claim = Claim(id: state.nextID, bytes: bytes, account: account)
            let mustWait = !state.admit(claim)
            if mustWait { state.waiting.append((claim, admitted)) }
            return (claim, mustWait)
        }
    }

    /// Ends a claim, whether it was admitted or not. Call it once.
    package func release(_ claim: Claim) {
        let admitted = self.state.withLock { state -> [@Sendable () -> Void] in
            if let index = state.waiting.firstIndex(where: { $0.claim.id == claim.id }) {
                state.waiting.remove(at: index)
                return []
            }
            guard let count = state.claimCounts[claim.account] else { preconditionFailure("a claim ends once") }
            state.usedBytes -= claim.bytes
            state.claimCounts[claim.account] = count > 1 ? count - 1 : nil
            var admitted: [@Sendable () -> Void] = []
            for next in exchange(&state.waiting, with: []) {
                if state.admit(next.claim) { admitted.append(next.admitted) } else { state.waiting.append(next) }
            }
            return admitted
        }
        for call in admitted { call() }
    }
}
