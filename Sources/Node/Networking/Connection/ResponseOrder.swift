/// The position of a request among the requests of its connection.
package struct ResponseSlot: Hashable, Sendable {
    /// The number of the request on the connection, starting with 0.
    package let sequence: UInt64
}

/// Decides when the next request of a connection may begin, and returns responses in the order of their requests. No
/// side effects.
///
/// A request begins when all earlier ones are answered, as in Kafka. The only exception is `allowOverlap`.
package struct ResponseOrder<Response> {
    private enum Place {
        case waiting
        case answered(Response)
        /// The request has no response.
        case skipped
    }

    private var places = RingBuffer<Place>()
    private var first: UInt64 = 0
    /// The API key of requests that need not wait for the unanswered ones.
    private var overlappingKey: Int16?

    package init() {}

    /// The number of requests whose responses were not returned by `next`.
    package var outstanding: Int { self.places.count }

    /// Whether a request with this API key may begin now. The key is nil for a frame that has none.
    package func mayBegin(_ key: Int16?) -> Bool {
        self.places.isEmpty || (key != nil && key == self.overlappingKey)
    }

    /// The latest request has taken effect and only waits for its response, so the next one may begin if it has `key`.
    package mutating func allowOverlap(_ key: Int16) { self.overlappingKey = key }

    /// Adds a request.
    package mutating func open() -> ResponseSlot {
        self.overlappingKey = nil
        self.places.append(.waiting)
        return ResponseSlot(sequence: self.first + UInt64(self.places.count) - 1)
    }

    /// Sets the response to a request; nil if it has none. Call it once for each slot.
    package mutating func fulfil(_ slot: ResponseSlot, with response: Response?) {
        precondition(slot.sequence >= self.first, "the request was already answered")
        let index = Int(slot.sequence - self.first)
        guard case .waiting = self.places[index] else { preconditionFailure("the request was already answered") }
        self.places[index] = response.map(Place.answered) ?? .skipped
    }

    /// Removes and returns the next response that can be sent.
    package mutating func next() -> Response? {
        while !self.places.isEmpty {
            switch self.places[0] {
            case .waiting:
                return nil
            case .skipped:
                _ = self.places.popFirst()
                self.first += 1
            case .answered(let response):
                _ = self.places.popFirst()
                self.first += 1
                return response
            }
        }
        return nil
    }

    package mutating func removeAll() {
        self.first += UInt64(self.places.count)
        self.places.removeAll()
    }
}
