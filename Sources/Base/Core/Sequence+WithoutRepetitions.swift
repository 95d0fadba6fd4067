extension Sequence where Element: Hashable {
    /// The elements without duplicates, in the order of their first appearance.
    package var withoutRepetitions: [Element] {
        var seen: Set<Element> = []
        return self.filter { seen.insert($0).inserted }
    }
}

extension Sequence where Element == String {
    /// The strings without duplicates. Ids are compared byte by byte, as in Kafka, and not by canonical equivalence.
    package var withoutRepetitions: [String] {
        self.map(ExactText.init).withoutRepetitions.map(\.text)
    }
}
