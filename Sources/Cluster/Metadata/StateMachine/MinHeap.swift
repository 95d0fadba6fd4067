/// A binary heap with the smallest element first. Coordinators keep their deadlines in it.
@usableFromInline
package struct MinHeap<Element: Comparable & Sendable>: Sendable {
    @usableFromInline var elements: [Element]

    /// Creates a heap in linear time, which is faster than adding each element.
    @inlinable package init(_ elements: [Element] = []) {
        self.elements = elements
        for position in (0..<elements.count / 2).reversed() { self.siftDown(position) }
    }

    @inlinable package var first: Element? { self.elements.first }

    @inlinable package mutating func add(_ element: Element) {
        var position = self.elements.count
        self.elements.append(element)
        while position > 0 {
            let parent = (position - 1) / 2
            guard self.elements[position] < self.elements[parent] else { return }
            self.elements.swapAt(position, parent)
            position = parent
        }
    }

    /// Removes and returns the smallest element.
    @inlinable package mutating func pop() -> Element? {
        guard let first = self.elements.first else { return nil }
        self.elements.swapAt(0, self.elements.count - 1)
        self.elements.removeLast()
        self.siftDown(0)
        return first
    }

    @inlinable mutating func siftDown(_ start: Int) {
        var position = start
        while 2 * position + 1 < self.elements.count {
            var least = 2 * position + 1
            if least + 1 < self.elements.count, self.elements[least + 1] < self.elements[least] { least += 1 }
            guard self.elements[least] < self.elements[position] else { return }
            self.elements.swapAt(position, least)
            position = least
        }
    }
}
