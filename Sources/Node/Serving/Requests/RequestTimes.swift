package import Core
import Messages
import Networking
import Synchronization

/// Timestamps of the requests in flight on a connection.
///
/// They are stored in a ring buffer, and an entry is reused after `capacity` further requests. A connection never has
/// so many requests in flight; if it did, the durations of the older request would not be recorded. Thread-safe.
package final class RequestTimes: Sendable {
    private enum Field: Int, CaseIterable {
        case sequence, key, received, started, handled, answered
    }

    /// A power of two that is not smaller than the connection's limit of requests in flight.
    private let capacity: Int
    /// The smaller buffer that this one has replaced, with the requests that began before.
    private let earlier: RequestTimes?
    /// Not set. Valid timestamps are not negative.
    private static let never: Int64 = -1

    // The memory is allocated in `init`, freed in `deinit`, never moved, and only accessed with atomic operations.
    private nonisolated(unsafe) let fields: UnsafeMutablePointer<Atomic<Int64>>

    private var fieldCount: Int { self.capacity * Field.allCases.count }

    init(capacity: Int = 64, after earlier: RequestTimes? = nil) {
        self.capacity = capacity
        self.earlier = earlier
        self.fields = .allocate(capacity: capacity * Field.allCases.count)
        for index in 0..<self.fieldCount { (self.fields + index).initialize(to: Atomic(Self.never)) }
    }

    deinit {
        self.fields.deinitialize(count: self.fieldCount)
        self.fields.deallocate()
    }

    /// The handler for the request of `slot` is about to be called.
    func begin(_ slot: ResponseSlot, _ key: APIKey, received: Instant, started: Instant) {
        self.store(Int64(bitPattern: slot.sequence), .sequence, slot)
        self.store(Int64(key.rawValue), .key, slot)
        self.store(received.nanoseconds, .received, slot)
        self.store(started.nanoseconds, .started, slot)
        self.store(Self.never, .handled, slot)
        self.store(Self.never, .answered, slot)
    }

    /// The handler has returned. The response may already have been sent.
    func handled(_ slot: ResponseSlot, at instant: Instant) {
        guard self.isOf(slot) else { return }
        self.store(instant.nanoseconds, .handled, slot)
    }

    func answered(_ slot: ResponseSlot, at instant: Instant) {
        guard self.isOf(slot) else { return }
        self.store(instant.nanoseconds, .answered, slot)
    }

    /// The response was written to the socket. Returns the durations, or nil if the start is unknown.
    func sent(_ slot: ResponseSlot, at instant: Instant) -> (key: APIKey, received: Instant, spent: RequestDurations)? {
        guard self.isOf(slot) else { return self.earlier?.sent(slot, at: instant) }
        guard let answered = self.moment(.answered, slot), let received = self.moment(.received, slot),
            let started = self.moment(.started, slot)
        else { return nil }
        let spent = RequestDurations(
            received: received, started: started, handled: self.moment(.handled, slot), answered: answered,
            sent: instant)
        return (APIKey(rawValue: Int16(truncatingIfNeeded: self.load(.key, slot))), received, spent)
    }

    private func isOf(_ slot: ResponseSlot) -> Bool {
        self.load(.sequence, slot) == Int64(bitPattern: slot.sequence)
    }

    private func moment(_ field: Field, _ slot: ResponseSlot) -> Instant? {
        let nanoseconds = self.load(field, slot)
        return nanoseconds == Self.never ? nil : Instant(nanoseconds: nanoseconds)
    }

    private func load(_ field: Field, _ slot: ResponseSlot) -> Int64 {
        self.fields[self.index(field, slot)].load(ordering: .relaxed)
    }

    private func store(_ value: Int64, _ field: Field, _ slot: ResponseSlot) {
        self.fields[self.index(field, slot)].store(value, ordering: .relaxed)
    }

    private func index(_ field: Field, _ slot: ResponseSlot) -> Int {
        Int(slot.sequence & UInt64(self.capacity - 1)) * Field.allCases.count + field.rawValue
    }
}

/// The duration of a request, divided into the same phases as in Kafka.
package struct RequestDurations: Equatable {
    /// From the last received byte until the handler was called.
    package var queue: Interval
    /// The execution time of the handler.
    package var local: Interval
    /// From the return of the handler until the response: waiting for replicas, data or the controller.
    package var remote: Interval
    /// From the response until all its bytes were written to the socket.
    package var send: Interval

    /// - Parameter handled: when the handler returned; nil if the response was sent before.
    package init(received: Instant, started: Instant, handled: Instant?, answered: Instant, sent: Instant) {
        // Another thread may send the response before the handler has returned.
        let handlerEnd = min(handled ?? answered, answered)
        self.queue = max(.zero, started - received)
        self.local = max(.zero, handlerEnd - started)
        self.remote = max(.zero, answered - handlerEnd)
        self.send = max(.zero, sent - answered)
    }
}
