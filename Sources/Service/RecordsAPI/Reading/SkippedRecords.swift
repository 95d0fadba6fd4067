import Core

/// The records that a read has passed because they cost too much to search.
struct SkippedRecords: Sendable {
    private var names: [String] = []
    private var hasMore = false

    /// Keeps the warning readable.
    private static let namesMax = 10

    /// A backward read may add a record twice.
    mutating func add(_ offset: Offset, of partition: PartitionIndex) {
        let name = "offset \(offset) of partition \(partition)"
        guard !self.names.contains(name) else { return }
        if self.names.count < Self.namesMax {
            self.names.append(name)
        } else {
            self.hasMore = true
        }
    }

    var warning: String? {
        guard !self.names.isEmpty else { return nil }
        let list = self.names.joined(separator: ", ") + (self.hasMore ? " and more" : "")
        return "The search has skipped records that cost too much: \(list). "
            + "Use exact text, a smaller expression or fewer comparisons."
    }
}
