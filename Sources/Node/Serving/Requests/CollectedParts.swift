import Synchronization

/// Collects the parts of a response, which arrive in any order and on any thread.
package final class CollectedParts<Part: Sendable>: Sendable {
    private struct State {
        var parts: [Part?]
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

    /// Adds a part. A second part for the same place is ignored.
    package func add(_ part: Part, at place: Int) {
        let parts = self.state.withLock { state -> [Part]? in
            guard state.parts[place] == nil else { return nil }
            state.parts[place] = part
            state.missing -= 1
            return state.missing == 0 ? state.parts.compactMap { $0 } : nil
        }
        if let parts { self.completion(parts) }
    }
}

extension Sequence where Element: Hashable {
    /// The elements without duplicates, in the order of their first appearance. A request that names a group a thousand
    /// times thus gets one result for it, which limits the size of the response.
    package var withoutRepetitions: [Element] {
        var seen: Set<Element> = []
        return self.filter { seen.insert($0).inserted }
    }
}

extension Sequence where Element == String {
    /// The strings without duplicates. Ids are compared byte by byte, as in Kafka, and not by canonical equivalence.
    var withoutRepetitions: [String] {
        var seen: Set<[UInt8]> = []
        return self.filter { seen.insert(Array($0.utf8)).inserted }
    }
}
