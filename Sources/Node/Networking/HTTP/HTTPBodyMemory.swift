import Synchronization

/// Limits the memory of the bodies that the handlers of one or more servers hold. Thread-safe.
package final class HTTPBodyMemory: Sendable {
    private struct Held {
        var total = 0
        var byUser: [String: Int] = [:]
    }

    /// The bytes of one body. They are released with the claim at the latest. Only for one thread at a time.
    final class Claim {
        private let memory: HTTPBodyMemory
        private let user: String
        private var count = 0

        init(on memory: HTTPBodyMemory, user: String) {
            self.memory = memory
            self.user = user
        }

        deinit { self.shrink(by: self.count) }

        func grow(by count: Int) throws(HTTPFailure) {
            guard self.count + count <= self.memory.claimBytesMax else { throw .tooLarge }
            guard self.memory.change(by: count, for: self.user) else { throw .busy }
            self.count += count
        }

        func shrink(by wanted: Int) {
            let count = min(max(0, wanted), self.count)
            _ = self.memory.change(by: -count, for: self.user)
            self.count -= count
        }
    }

    private let rules: HTTPRules
    private let held = Mutex(Held())

    package init(rules: HTTPRules) { self.rules = rules }

    /// The piece that completes a streamed record of the maximum size may hold the start of the next ones.
    private var claimBytesMax: Int { self.rules.bodyBytesMax + (64 << 10) }

    /// One user always leaves room for a whole body of another.
    private func change(by count: Int, for user: String) -> Bool {
        self.held.withLock { held in
            let (total, own) = (held.total + count, held.byUser[user, default: 0] + count)
            guard total <= self.rules.allBodiesBytesMax, own <= self.rules.allBodiesBytesMax - self.rules.bodyBytesMax
            else { return false }
            held.total = total
            held.byUser[user] = own == 0 ? nil : own
            return true
        }
    }
}
