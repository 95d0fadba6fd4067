import Synchronization

/// Lets a task wait for a completion that an event loop calls.
///
/// A loop that ends drops its timers and refuses further work, and with them the completions that they hold. A plain
/// continuation would then never be resumed.
///
/// - Parameters:
///   - dropped: the result if the completion is released without a call.
///   - begin: starts the work. Only the first call of the completion counts.
package func awaitCompletion<Value: Sendable>(
    ifDropped dropped: Value, isolation: isolated (any Actor)? = #isolation,
    _ begin: (_ completion: @escaping @Sendable (Value) -> Void) -> Void
) async -> Value {
    await withCheckedContinuation { continuation in
        let awaited = AwaitedCompletion(continuation, dropped: dropped)
        begin { awaited.finish($0) }
    }
}

private final class AwaitedCompletion<Value: Sendable>: Sendable {
    private let continuation: Mutex<CheckedContinuation<Value, Never>?>
    private let dropped: Value

    init(_ continuation: CheckedContinuation<Value, Never>, dropped: Value) {
        self.continuation = Mutex(continuation)
        self.dropped = dropped
    }

    deinit { self.finish(self.dropped) }

    func finish(_ value: Value) { self.continuation.withLock { $0.take() }?.resume(returning: value) }
}
