package import Core

/// Keeps values up to a total weight, and shares the room among their owners.
///
/// An account holds half of the limit at most, but always has room for two values: the schemas of a key and a value.
/// Operators, whose name is empty, may hold all of it. A full cache drops values of the owner that holds the most.
/// The newest value stays even beyond the limit, because its request is about to use it.
package struct SchemaCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private let limit: Int
    private var slots: [Key: Slot] = [:]
    private var shares: [ExactText: Share] = [:]
    private var weight = 0

    private struct Slot: Sendable {
        let value: Value
        let weight: Int
        /// Whether the value was read since its key joined the queue.
        var isUsed = false
    }

    private struct Share: Sendable {
        /// The oldest key is first.
        var queue: ArraySlice<Key> = []
        var weight = 0
    }

    package init(limit: Int) { self.limit = limit }

    /// Returns the value of a key, which then outlasts the unused values of its owner.
    package mutating func use(_ key: Key) -> Value? {
        guard let slot = self.slots[key] else { return nil }
        if !slot.isUsed { self.slots[key]?.isUsed = true }
        return slot.value
    }

    /// Adds a value, unless the key has a value. Returns the values that were dropped to make room.
    package mutating func add(_ value: Value, for key: Key, weight: Int, owner: ExactText) -> [Value] {
        guard self.slots[key] == nil else { return [] }
        var dropped: [Value] = []
        while !self.hasRoom(for: weight, of: owner) { dropped.append(self.dropValue(of: owner)) }
        while self.weight > self.limit, let largest = self.largestOwner { dropped.append(self.dropValue(of: largest)) }
        self.slots[key] = Slot(value: value, weight: weight)
        self.shares[owner, default: Share()].queue.append(key)
        self.shares[owner, default: Share()].weight += weight
        self.weight += weight
        return dropped
    }

    private func hasRoom(for weight: Int, of owner: ExactText) -> Bool {
        guard !owner.text.isEmpty, let share = self.shares[owner] else { return true }
        return share.queue.count < 2 || share.weight + weight <= self.limit / 2
    }

    private var largestOwner: ExactText? {
        self.shares.max { ($0.value.weight, $0.key) < ($1.value.weight, $1.key) }?.key
    }

    /// Drops the oldest unused value. A used value joins the queue again.
    private mutating func dropValue(of owner: ExactText) -> Value {
        var share = self.shares.removeValue(forKey: owner) ?? Share()
        while let key = share.queue.popFirst(), let slot = self.slots[key] {
            if slot.isUsed {
                self.slots[key]?.isUsed = false
                share.queue.append(key)
                continue
            }
            self.slots[key] = nil
            self.weight -= slot.weight
            share.weight -= slot.weight
            if !share.queue.isEmpty { self.shares[owner] = share }
            return slot.value
        }
        preconditionFailure("an owner has a share but no value")
    }
}
