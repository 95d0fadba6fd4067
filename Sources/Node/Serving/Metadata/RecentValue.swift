package import Core
import Synchronization

/// Caches a value that several metrics use, so that it is computed once for each scrape.
package final class RecentValue<Value: Sendable>: Sendable {
    private struct Kept {
        var value: Value
        var at: Instant
    }

    private let kept = Mutex<Kept?>(nil)
    private let age: Interval

    /// - Parameter age: the maximum age of the cached value.
    package init(age: Interval) {
        self.age = age
    }

    /// The cached value, or a new one from `make` if it is too old. Concurrent callers wait for each other.
    package func value(now: Instant, _ make: () -> Value) -> Value {
        self.kept.withLock { kept in
            if let kept, now - kept.at < self.age { return kept.value }
            let value = make()
            kept = Kept(value: value, at: now)
            return value
        }
    }
}
