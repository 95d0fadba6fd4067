package import Core

/// A place in the history of the metadata.
package struct MetadataPosition: Hashable, Sendable {
    package struct Term: Hashable, Sendable {
        let number: Int64
        let id: Int64

        /// No metadata has it.
        package static let unreachable = Term(number: 0, id: 0)
    }

    package let offset: Offset
    /// Nil before the first term, which begins when all nodes run 0.5.0. Until then only offsets are compared, so older
    /// metadata passes once it has grown beyond `offset`.
    package var term: Term?
    /// The last recovery plan of the quorum, if any.
    package let plan: String?

    /// What to do when the controllers lack a position.
    package static let remedy =
        "stop all nodes, and put the controllers' newest disks back; without them, go on with 'apus quorum recover'"

    /// `OFFSET` or `OFFSET:NUMBER:ID`.
    package var text: String { "\(self.offset.rawValue)" + (self.term.map { ":\($0.number):\($0.id)" } ?? "") }
}

extension MetadataPosition {
    /// Nil unless `text` is that of a position.
    package init?(text: String, plan: String? = nil) {
        let words = text.split(separator: ":")
        let numbers: [Int64] = words.compactMap { Int64($0) }.filter { $0 >= 0 && $0 < .max }
        guard numbers.count == words.count, numbers.count == 1 || numbers.count == 3 else { return nil }
        let term: Term? = numbers.count == 3 ? Term(number: numbers[1], id: numbers[2]) : nil
        self.init(offset: Offset(numbers[0]), term: term, plan: plan)
    }
}
