import Core

/// Identifies a delayed fetch request. Assigned by the driver.
package struct FetchWaiterID: Hashable, Sendable {
    package var rawValue: UInt64

    package init(rawValue: UInt64) {
        self.rawValue = rawValue
    }
}

/// The end offset up to which a reader can see records.
package enum FetchIsolation: Int, Equatable, Sendable {
    /// The log end offset, for followers.
    case logEnd = 0
    /// The high watermark, for consumers with `read_uncommitted`.
    case highWatermark = 1
    /// The last stable offset, for consumers with `read_committed`. It is never above the high watermark, and advances
    /// only when that does.
    case lastStable = 2
}

/// The registration of a fetch for one partition, used to cancel it when the request is answered.
package struct FetchWaitToken: Equatable, Sendable {
    fileprivate var slot: Int32
    fileprivate var generation: UInt32
}

/// The fetches that wait until an end offset of a partition passes their fetch offset.
///
/// A request that needs more bytes is evaluated after each wake-up and registers again with the new end offset. A
/// registration ends when it is woken up or cancelled; both take constant time. If the offset advances but no fetch
/// waits for it, the cost is one comparison.
package struct FetchWaiters: Equatable, Sendable {
    /// The maximum number of registrations for a partition. Above it, fetches are answered with the available records.
    package static var capacity: Int { 65_536 }

    private struct Slot: Equatable {
        var waiter: FetchWaiterID
        var offset: Offset
        var isolation: FetchIsolation
        var generation: UInt32
        var isLive: Bool
    }

    /// The registrations for one end offset, in the order in which they were added.
    private struct Queue: Equatable {
        var order = SlotOrder()
        /// No active registration has a lower offset.
        var lowest = FetchWaiters.furthest
    }

    private static var furthest: Offset { Offset(rawValue: .max) }
    /// Shared by all partitions for which no fetch has waited yet.
    private static let emptyQueues = [Queue(), Queue(), Queue()]

    private var slots: [Slot] = []
    private var free: [Int32] = []
    /// The queues by the raw value of `FetchIsolation`.
    private var queues = FetchWaiters.emptyQueues

    package init() {}

    package var count: Int { self.slots.count - self.free.count }

    /// Adds a registration until the end offset for `isolation` is above `offset`.
    ///
    /// Returns `nil` if `capacity` is reached.
    mutating func add(_ waiter: FetchWaiterID, isolation: FetchIsolation, offset: Offset) -> FetchWaitToken? {
        guard self.count < FetchWaiters.capacity else { return nil }
        let slot: Int
        if let reused = self.free.popLast() {
            slot = Int(reused)
            let generation = self.slots[slot].generation &+ 1
            self.slots[slot] = Slot(
                waiter: waiter, offset: offset, isolation: isolation, generation: generation, isLive: true)
        } else {
            slot = self.slots.count
            self.slots.append(
                Slot(waiter: waiter, offset: offset, isolation: isolation, generation: 0, isLive: true))
        }
        self.queues[isolation.rawValue].order.append(slot)
        self.queues[isolation.rawValue].lowest = min(self.queues[isolation.rawValue].lowest, offset)
        return FetchWaitToken(slot: Int32(slot), generation: self.slots[slot].generation)
    }

    /// Removes a registration. It is ignored if it was already woken up.
    mutating func cancel(_ token: FetchWaitToken) {
        let slot = Int(token.slot)
        guard slot < self.slots.count, self.slots[slot].isLive, self.slots[slot].generation == token.generation else {
            return
        }
        self.release(slot)
    }

    /// Whether a registration for `isolation` may have an offset below `endOffset`. Takes constant time.
    func isAwaited(_ isolation: FetchIsolation, below endOffset: Offset) -> Bool {
        endOffset > self.queues[isolation.rawValue].lowest
    }

    /// Wakes up the registrations for `isolation` with an offset below `endOffset`, in the order in which they were
    /// added.
    mutating func advance(_ isolation: FetchIsolation, to endOffset: Offset, into woken: inout [FetchWaiterID]) {
        let queue = isolation.rawValue
        guard endOffset > self.queues[queue].lowest else { return }
        var lowest = FetchWaiters.furthest
        var slot = self.queues[queue].order.first
        while slot != SlotOrder.none {
            let next = self.queues[queue].order.next(after: slot)
            if self.slots[slot].offset < endOffset {
                woken.append(self.slots[slot].waiter)
                self.release(slot)
            } else {
                lowest = min(lowest, self.slots[slot].offset)
            }
            slot = next
        }
        self.queues[queue].lowest = lowest
    }

    /// Wakes up all registrations after a truncation or a change of the role.
    mutating func wakeAll(into woken: inout [FetchWaiterID]) {
        self.advance(.logEnd, to: FetchWaiters.furthest, into: &woken)
        self.advance(.highWatermark, to: FetchWaiters.furthest, into: &woken)
        self.advance(.lastStable, to: FetchWaiters.furthest, into: &woken)
    }

    private mutating func release(_ slot: Int) {
        self.queues[self.slots[slot].isolation.rawValue].order.remove(slot)
        self.slots[slot].isLive = false
        self.free.append(Int32(slot))
    }
}
