import Synchronization

/// Limits the memory of the large requests that connections are receiving: `queued.max.request.bytes`. Thread-safe.
///
/// As in Kafka, a request is admitted while any memory is left, so the limit can be exceeded by one request. Waiting requests
/// are admitted in their order.
package final class RequestMemory: Sendable {
    /// The memory for one request.
    package struct Claim: Hashable, Sendable {
        fileprivate let id: UInt64
        fileprivate let bytes: Int
    }

    private struct State {
        var usedBytes = 0
        var nextID: UInt64 = 0
        /// At most one for each connection.
        var waiting: [(claim: Claim, admitted: @Sendable () -> Void)] = []
    }

    private let bytesMax: Int
    private let state = Mutex(State())

    package init(bytesMax: Int) {
        precondition(bytesMax > 0, "the limit must be positive")
        self.bytesMax = bytesMax
    }

    /// Claims memory. If the request must wait, `admitted` is called later, on any thread.
    package func claim(_ bytes: Int, admitted: @escaping @Sendable () -> Void) -> (claim: Claim, mustWait: Bool) {
        self.state.withLock { state in
            state.nextID += 1
            let claim = Claim(id: state.nextID, bytes: bytes)
            let mustWait = state.usedBytes >= self.bytesMax
            if mustWait { state.waiting.append((claim, admitted)) } else { state.usedBytes += bytes }
            return (claim, mustWait)
        }
    }

    /// Ends a claim, whether it was admitted or not. Call it once.
    package func release(_ claim: Claim) {
        let admitted = self.state.withLock { state -> [@Sendable () -> Void] in
            // The waiting claims are the newest ones.
            if let first = state.waiting.first, claim.id >= first.claim.id {
                state.waiting.removeAll { $0.claim == claim }
                return []
            }
            state.usedBytes -= claim.bytes
            var admitted: [@Sendable () -> Void] = []
            for next in state.waiting {
                guard state.usedBytes < self.bytesMax else { break }
                state.usedBytes += next.claim.bytes
                admitted.append(next.admitted)
            }
            state.waiting.removeFirst(admitted.count)
            return admitted
        }
        for call in admitted { call() }
    }
}
