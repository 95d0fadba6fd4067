/// Distributes faults over rows, so that the faults of a row do not overlap. No side effects.
package struct FaultLanes: Equatable {
    /// The row of each fault, starting with 0.
    package private(set) var rows: [Int] = []
    package private(set) var rowCount = 0

    /// The end of each fault in the picture, when its nodes were serving again.
    package private(set) var ends: [Double] = []
    /// Whether the name of each fault is written before it, because there is not enough space after it.
    package private(set) var isNameBefore: [Bool] = []

    /// - Parameter nameWidth: the width of a name in seconds, so that names do not overlap either.
    package init(_ faults: [FaultSpan], end: Double, nameWidth: Double) {
        var taken: [Double] = []
        for fault in faults {
            let last = min(end, max(fault.to ?? end, fault.servedAgain ?? 0))
            let isBefore = last + nameWidth > end && fault.from > nameWidth
            let left = isBefore ? fault.from - nameWidth : fault.from
            let right = isBefore ? last : last + nameWidth
            let row = taken.firstIndex { $0 <= left } ?? taken.count
            if row == taken.count { taken.append(right) } else { taken[row] = right }
            self.rows.append(row)
            self.ends.append(last)
            self.isNameBefore.append(isBefore)
        }
        self.rowCount = taken.count
    }
}
