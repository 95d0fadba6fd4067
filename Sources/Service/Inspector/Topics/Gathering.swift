import ApusCore
import EventLoop
import Synchronization

/// Collects the parts of a value from any threads, until all have arrived or the time is over.
final class Gathering<Value: Sendable>: Sendable {
    private struct State {
        var value: Value
        /// One more until `finish` is called.
        var awaited = 1
        var completion: (@Sendable (Value) -> Void)?
    }

    /// Adds a part. Call it once.
    typealias Part = @Sendable (_ change: @Sendable (inout Value) -> Void) -> Void

    private let loop: EventLoop
    private let state: Mutex<State>

    init(_ value: Value, on loop: EventLoop) {
        self.loop = loop
        self.state = Mutex(State(value: value))
    }

    /// Announces a part.
    func expect() -> Part {
        self.state.withLock { $0.awaited += 1 }
        return { self.add($0) }
    }

    /// No further parts are announced. Call it on the loop, where `completion` is called too.
    func finish(within patience: Interval, completion: @escaping @Sendable (Value) -> Void) {
        self.state.withLock { $0.completion = completion }
        _ = self.loop.schedule(after: patience) { self.complete() }
        self.add { _ in }
    }

    private func add(_ change: @Sendable (inout Value) -> Void) {
        let isLast = self.state.withLock { state in
            change(&state.value)
            state.awaited -= 1
            return state.awaited == 0
        }
        if isLast { self.loop.execute { self.complete() } }
    }

    private func complete() {
        let (completion, value) = self.state.withLock { ($0.completion.take(), $0.value) }
        completion?(value)
    }
}
