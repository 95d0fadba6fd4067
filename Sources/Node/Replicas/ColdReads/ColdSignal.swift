import Synchronization

/// Tells the reads that wait for the store or a slow disk when to try again. It fires once. Thread-safe.
package final class ColdSignal: Sendable {
    /// In order of arrival; nil after it has fired.
    private let waiters = Mutex<[(id: UInt64, wake: @Sendable () -> Void)]?>([])

    package init() {}

    /// Calls `wake` on any thread when the signal fires, or at once if it has fired. `wake` must only schedule work.
    package func notify(_ id: UInt64, wake: @escaping @Sendable () -> Void) {
        if self.waiters.withLock({ $0?.append((id, wake)) }) == nil { wake() }
    }

    package func cancel(_ id: UInt64) { self.waiters.withLock { $0?.removeAll { $0.id == id } } }

    /// Calls the waiters.
    package func fire() {
        for waiter in self.waiters.withLock({ $0.take() }) ?? [] { waiter.wake() }
    }

    /// Releases the waiters without calling them.
    package func abandon() { self.waiters.withLock { $0 = nil } }
}
