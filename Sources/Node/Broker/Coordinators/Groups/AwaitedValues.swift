package import Core
import Glibc
import System

/// Values from other threads, for a thread that waits for them.
package final class AwaitedValues<Value: Sendable>: @unchecked Sendable {
    // Unchecked: `values` and `missing` are accessed with the mutex. The pointers never change.
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let isComplete: UnsafeMutablePointer<pthread_cond_t>
    private var values: [Value] = []
    private var missing: Int

    /// - Parameter count: how often `add` will be called.
    package init(count: Int) {
        self.missing = count
        self.mutex = .allocate(capacity: 1)
        self.isComplete = .allocate(capacity: 1)
        self.mutex.initialize(to: pthread_mutex_t())
        self.isComplete.initialize(to: pthread_cond_t())
        pthread_mutex_init(self.mutex, nil)
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(self.isComplete, &attributes)
        pthread_condattr_destroy(&attributes)
    }

    deinit {
        pthread_cond_destroy(self.isComplete)
        pthread_mutex_destroy(self.mutex)
        self.isComplete.deallocate()
        self.mutex.deallocate()
    }

    /// Thread-safe.
    package func add(_ value: Value) {
        pthread_mutex_lock(self.mutex)
        self.values.append(value)
        self.missing -= 1
        if self.missing == 0 { pthread_cond_signal(self.isComplete) }
        pthread_mutex_unlock(self.mutex)
    }

    /// Waits for all values, and returns those that came in time. Do not call it on an event loop.
    package func wait(atMost limit: Interval) -> [Value] {
        let end = (MonotonicClock.now() + limit).nanoseconds
        var time = timespec(tv_sec: Int(end / 1_000_000_000), tv_nsec: Int(end % 1_000_000_000))
        pthread_mutex_lock(self.mutex)
        defer { pthread_mutex_unlock(self.mutex) }
        while self.missing > 0, pthread_cond_timedwait(self.isComplete, self.mutex, &time) == 0 {}
        return self.values
    }
}
