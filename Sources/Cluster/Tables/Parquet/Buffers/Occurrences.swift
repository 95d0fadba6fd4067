import Core

/// Where one node of Parquet's schema tree is not null. The occurrences of the root are the rows.
///
/// A null takes neither memory nor time, and the columns of a row do not depend on each other's order.
final class Occurrences {
    let parent: Occurrences?
    let isRepeated: Bool
    /// Parquet's maximum definition level of the node.
    let definition: UInt8
    /// Parquet's maximum repetition level of the node.
    let repetition: UInt8
    /// For each occurrence, the index of the parent's occurrence that contains it. Ascending. A row owns itself.
    var owners = Owners()
    /// Whether the last row is open. Only the root uses it.
    var isRowOpen = false

    init(parent: Occurrences?, isOptional: Bool = false, isRepeated: Bool = false) {
        let definition: UInt8 = parent?.definition ?? 0
        let repetition: UInt8 = parent?.repetition ?? 0
        self.parent = parent
        self.isRepeated = isRepeated
        self.definition = isOptional || isRepeated ? definition + 1 : definition
        self.repetition = isRepeated ? repetition + 1 : repetition
    }

    var count: Int { self.owners.count }

    /// Whether the last occurrence is in the open row, and in the last element of each list around it.
    var isCurrent: Bool {
        guard let parent = self.parent else { return self.isRowOpen }
        return self.owners.last == Int32(parent.count - 1) && parent.isCurrent
    }

    var countBeforeOpenRow: Int {
        guard let parent = self.parent else { return self.count - (self.isRowOpen ? 1 : 0) }
        let firstOwner = parent.countBeforeOpenRow
        var count = self.count
        while count > 0, Int(self.owners[count - 1]) >= firstOwner { count -= 1 }
        return count
    }

    /// The occurrences within these occurrences of the parent.
    func range(within parents: Range<Int>) -> Range<Int> {
        if !self.isRepeated, self.count == self.parent?.count { return parents }
        let start = self.owners.partitioningIndex { Int($0) >= parents.lowerBound }
        let end = self.owners.partitioningIndex { Int($0) >= parents.upperBound }
        return start..<end
    }

    /// Keeps only what the first `parentCount` occurrences of the parent contain.
    func truncate(parentCount: Int) {
        while let last = self.owners.last, Int(last) >= parentCount { self.owners.removeLast() }
    }

    /// Copies the occurrences within `parents`, which the parent has just copied. Returns their ranges in `source`.
    func append(from source: Occurrences, within parents: [Range<Int>]) -> [Range<Int>] {
        var nextOwner = self.parent?.count ?? 0
        for run in parents { nextOwner -= run.count }
        precondition(nextOwner >= 0)
        let owners = source.owners
        var copied: [Range<Int>] = []
        for run in parents {
            let range = source.range(within: run)
            let shift = Int32(nextOwner - run.lowerBound)
            for index in range { self.owners.append(owners[index] + shift) }
            if !range.isEmpty { copied.append(range) }
            nextOwner += run.count
        }
        return copied
    }
}

/// Ascending indexes. They take no memory as long as each is its own position, as in a column without nulls.
struct Owners: RandomAccessCollection, Equatable {
    /// How many of the first indexes are their own position.
    private var denseCount: Int
    private var others: [Int32] = []

    /// The indexes from 0 on.
    init(count: Int = 0) { self.denseCount = count }

    var startIndex: Int { 0 }
    var endIndex: Int { self.denseCount + self.others.count }

    @inline(__always)
    subscript(position: Int) -> Int32 {
        position < self.denseCount ? Int32(position) : self.others[position - self.denseCount]
    }

    @inline(__always)
    mutating func append(_ owner: Int32) {
        if self.others.isEmpty, Int(owner) == self.denseCount {
            self.denseCount += 1
        } else {
            self.others.append(owner)
        }
    }

    mutating func removeLast() {
        precondition(self.endIndex > 0)
        if self.others.popLast() == nil { self.denseCount -= 1 }
    }

    /// Frees memory that was mostly unused.
    mutating func removeAll() {
        self.others.removeAll(keepingCapacity: 4 * self.others.count >= self.others.capacity)
        self.denseCount = 0
    }
}
