import ApusCore
import EventLoop
import ManagementAPI
import Networking
import Synchronization

/// Runs the scans that may take seconds. An account has few of them in the queue, so those of others wait only for these.
final class SearchThreads: Sendable {
    private let threads: RemoteCallThreads
    /// One account alone can use all four threads.
    private let places = Mutex(SharedBudget(limit: 8))

    init(virtual: BlockingPool?) { self.threads = RemoteCallThreads(name: "search", virtual: virtual) }

    /// Returns nil, and does not run `work`, while the account has its share.
    func run<Value: Sendable>(for account: Account, _ work: @escaping @Sendable () -> Value) async throws -> Value? {
        guard self.places.withLock({ $0.take(1, for: account) }) else { return nil }
        defer { self.places.withLock { $0.add(-1, for: account) } }
        return try await withCheckedThrowingContinuation { continuation in
            guard !self.threads.submit({ continuation.resume(returning: work()) }) else { return }
            continuation.resume(throwing: APIError.unavailable("the node cannot create the threads for searches"))
        }
    }
}
