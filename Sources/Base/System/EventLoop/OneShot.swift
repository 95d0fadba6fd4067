import Dispatch
import Synchronization

/// A value that one thread sets once and another waits for. Later values are ignored.
package final class OneShot<Value: Sendable>: Sendable {
    private let value = Mutex<Value?>(nil)
    private let given = DispatchSemaphore(value: 0)

    package init() {}

    /// Sets the value, unless there is one.
    package func give(_ value: Value) {
        let isFirst = self.value.withLock { slot in
            guard slot == nil else { return false }
            slot = value
            return true
        }
        if isFirst { self.given.signal() }
    }

    /// Waits for the value.
    package func wait() -> Value {
        while true {
            if let value = self.value.withLock({ $0 }) { return value }
            self.given.wait()
        }
    }

    /// Waits at most this many seconds. Returns nil after a timeout.
    package func wait(seconds: Double) -> Value? {
        if let value = self.value.withLock({ $0 }) { return value }
        // The value shows whether there was a timeout.
        _ = self.given.wait(timeout: .now() + seconds)
        return self.value.withLock { $0 }
    }
}

extension OneShot {
    /// Runs an async function and waits for it. Only on the main thread.
    package static func run(_ body: @escaping @Sendable () async throws -> Value) throws -> Value
    where Value: Sendable {
        let result = OneShot<Result<Value, any Error>>()
        Task.detached {
            do {
                result.give(.success(try await body()))
            } catch {
                result.give(.failure(error))
            }
        }
        return try result.wait().get()
    }
}
