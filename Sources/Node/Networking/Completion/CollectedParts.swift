package import Core
import Synchronization
package import System

/// Collects the results of several calls, which arrive in any order and on any thread. Tasks use `concurrentMap`.
package final class CollectedParts<Part: Sendable>: Sendable {
    private struct State {
        var parts: [Part?]
        /// Zero once the completion is due.
        var missing: Int
    }

    private let state: Mutex<State>
    private let completion: @Sendable ([Part]) -> Void

    /// - Parameter completion: called once with all parts in order, on the thread of the last part; immediately if there
    ///   are no parts.
    package init(count: Int, completion: @escaping @Sendable ([Part]) -> Void) {
        self.state = Mutex(State(parts: Array(repeating: nil, count: count), missing: count))
        self.completion = completion
        if count == 0 { completion([]) }
    }

    /// Waits no longer than `timeout`. Call it on `loop`.
    ///
    /// - Parameter completion: called once on `loop`, never from within `add`, with the parts that came in time, in order.
    package convenience init(
        count: Int, within timeout: Interval, on loop: EventLoop, completion: @escaping @Sendable ([Part]) -> Void
    ) {
        self.init(count: count) { parts in loop.execute { completion(parts) } }
        _ = loop.schedule(after: timeout) { self.timedOut() }
    }

    /// Adds a part. A second part for the same place is ignored, and so is one after the timeout.
    package func add(_ part: Part, at place: Int) {
        let parts = self.state.withLock { state -> [Part]? in
            guard state.missing > 0, state.parts[place] == nil else { return nil }
            state.parts[place] = part
            state.missing -= 1
            return state.missing == 0 ? state.parts.compactMap { $0 } : nil
        }
        if let parts { self.completion(parts) }
    }

    private func timedOut() {
        let parts = self.state.withLock { state -> [Part]? in
            guard state.missing > 0 else { return nil }
            state.missing = 0
            return state.parts.compactMap { $0 }
        }
        if let parts { self.completion(parts) }
    }
}

extension Sequence where Element: Sendable {
    /// Runs `call` for all elements at once, so that one that hangs does not delay the others. The results are in the
    /// order of the elements. A single element needs no further task.
    package func concurrentMap<Part: Sendable>(_ call: @escaping @Sendable (Element) async -> Part) async -> [Part] {
        let elements = Array(self)
        guard elements.count != 1 else { return [await call(elements[0])] }
        return await withTaskGroup(of: (place: Int, part: Part).self) { tasks in
            for (place, element) in elements.enumerated() { tasks.addTask { (place, await call(element)) } }
            var results: [(place: Int, part: Part)] = []
            for await result in tasks { results.append(result) }
            return results.sorted { $0.place < $1.place }.map(\.part)
        }
    }
}
