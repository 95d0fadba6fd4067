import Metadata

/// Transactional ids ordered by deadline. Ids with equal deadlines are ordered by id.
struct DeadlineHeap<Deadline: Comparable & Sendable>: Sendable {
    struct Entry: Comparable, Sendable {
        var deadline: Deadline
        var id: String

        static func < (lhs: Entry, rhs: Entry) -> Bool {
            lhs.deadline == rhs.deadline ? lhs.id < rhs.id : lhs.deadline < rhs.deadline
        }
    }

    private var entries: MinHeap<Entry>

    init(_ entries: [Entry] = []) { self.entries = MinHeap(entries) }

    var first: Entry? { self.entries.first }

    mutating func insert(_ id: String, at deadline: Deadline) { self.entries.add(Entry(deadline: deadline, id: id)) }

    /// Removes and returns the first entry if its deadline is not after `now`.
    mutating func popDue(_ now: Deadline) -> Entry? {
        guard let first = self.entries.first, first.deadline <= now else { return nil }
        return self.entries.pop()
    }
}
