/// Elements that events refer to by slot and generation. Slots are reused, generations are not.
struct SlotTable<Element> {
    private struct Slot {
        var element: Element?
        var generation: UInt32
    }

    private var slots: [Slot] = []
    private var free: [UInt32] = []

    /// The number of elements.
    var count: Int { self.slots.count - self.free.count }

    mutating func insert(_ element: Element) -> (slot: UInt32, generation: UInt32) {
        if let slot = self.free.popLast() {
            self.slots[Int(slot)].element = element
            return (slot, self.slots[Int(slot)].generation)
        }
        self.slots.append(Slot(element: element, generation: 0))
        return (UInt32(self.slots.count - 1), 0)
    }

    /// The element; nil if it was removed, even if its slot has a new element.
    func element(_ slot: UInt32, _ generation: UInt32) -> Element? {
        guard self.slots[Int(slot)].generation == generation else { return nil }
        return self.slots[Int(slot)].element
    }

    @discardableResult
    mutating func remove(_ slot: UInt32, _ generation: UInt32) -> Element? {
        guard self.slots[Int(slot)].generation == generation, let element = self.slots[Int(slot)].element else {
            return nil
        }
        self.slots[Int(slot)].element = nil
        self.slots[Int(slot)].generation &+= 1
        self.free.append(slot)
        return element
    }

    /// All elements in the order of their slots.
    var elements: [Element] { self.slots.compactMap(\.element) }

    /// Removes and returns all elements for which `isUnwanted` returns true, in the order of their slots.
    mutating func removeAll(where isUnwanted: (Element) -> Bool) -> [Element] {
        var removed: [Element] = []
        for index in self.slots.indices {
            guard let element = self.slots[index].element, isUnwanted(element) else { continue }
            removed.append(element)
            self.slots[index].element = nil
            self.slots[index].generation &+= 1
            self.free.append(UInt32(index))
        }
        return removed
    }
}
