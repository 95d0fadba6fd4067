/// The scheduled events, ordered by time and then by insertion: a heap with four children per node.
///
/// An event refers to its target by slot and generation. Cancelling an event is therefore free: if its generation is
/// outdated, the event is ignored.
struct EventQueue {
    struct Event {
        /// Virtual time in nanoseconds.
        var time: Int64
        var sequence: UInt64
        var slot: UInt32
        var generation: UInt32
        var kind: EventKind

        static func < (lhs: Event, rhs: Event) -> Bool {
            lhs.time == rhs.time ? lhs.sequence < rhs.sequence : lhs.time < rhs.time
        }
    }

    private var events: [Event] = []
    private var sequence: UInt64 = 0

    /// The number of scheduled events, including cancelled ones.
    var count: Int { self.events.count }

    /// The time of the next event, which may be cancelled.
    var earliest: Int64? { self.events.first?.time }

    mutating func push(_ kind: EventKind, at time: Int64, slot: UInt32, generation: UInt32) {
        self.sequence += 1
        let event = Event(time: time, sequence: self.sequence, slot: slot, generation: generation, kind: kind)
        self.events.append(event)
        var position = self.events.count - 1
        while position > 0 {
            let parent = (position - 1) / 4
            guard event < self.events[parent] else { break }
            self.events[position] = self.events[parent]
            position = parent
        }
        self.events[position] = event
    }

    mutating func pop() -> Event? {
        guard let last = self.events.popLast() else { return nil }
        guard let first = self.events.first else { return last }
        let count = self.events.count
        var position = 0
        while true {
            let child = position * 4 + 1
            guard child < count else { break }
            var least = child
            for other in (child + 1)..<max(child + 1, min(child + 4, count))
            where self.events[other] < self.events[least] {
                least = other
            }
            guard self.events[least] < last else { break }
            self.events[position] = self.events[least]
            position = least
        }
        self.events[position] = last
        return first
    }
}

/// The kinds of events in a world.
package enum EventKind: UInt8, CaseIterable, Sendable {
    /// An event loop runs one iteration.
    case turn
    /// Bytes or the end of a stream arrive at one end of a connection, or a connection is established.
    case delivery
    /// A blocking pool runs a job.
    case job
    /// A fault begins or ends.
    case fault
    /// A client starts an operation.
    case client
    /// An invariant or a condition is checked.
    case check
}
