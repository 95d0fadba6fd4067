/// Which way records travel between clients and brokers.
package enum Direction: String, Sendable, CaseIterable {
    case produce
    case fetch
}

/// One value for producers, and one for consumers.
package struct ByDirection<Value: Sendable>: Sendable {
    package var produce: Value
    package var fetch: Value

    package init(produce: Value, fetch: Value) { (self.produce, self.fetch) = (produce, fetch) }

    /// Calls `value` for `produce` first.
    package init<Failure>(_ value: (Direction) throws(Failure) -> Value) throws(Failure) {
        self.init(produce: try value(.produce), fetch: try value(.fetch))
    }

    package subscript(direction: Direction) -> Value {
        get { direction == .produce ? self.produce : self.fetch }
        set { if direction == .produce { self.produce = newValue } else { self.fetch = newValue } }
    }
}

extension ByDirection: Equatable where Value: Equatable {}
