/// A binary heap with the smallest element first.
struct MinHeap<Element: Comparable & Sendable>: Sendable {
    private var elements: ContiguousArray<Element> = []

    var first: Element? { self.elements.first }

    mutating func add(_ element: Element) {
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
    mutating func pop() -> Element? {
        guard let first = self.elements.first else { return nil }
        let last = self.elements.removeLast()
        guard !self.elements.isEmpty else { return first }
        self.elements[0] = last
        var position = 0
        while true {
            var smallest = position
            for child in [2 * position + 1, 2 * position + 2] where child < self.elements.count {
                if self.elements[child] < self.elements[smallest] { smallest = child }
            }
            guard smallest != position else { return first }
            self.elements.swapAt(position, smallest)
            position = smallest
        }
    }
}
