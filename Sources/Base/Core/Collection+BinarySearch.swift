extension RandomAccessCollection where Index == Int {
    /// The index of the first element that `isReached`, or `endIndex`. All such elements must come after all others.
    @inlinable
    public func partitioningIndex(where isReached: (Element) -> Bool) -> Int {
        var (low, high) = (self.startIndex, self.endIndex)
        while low < high {
            let middle = low + (high - low) / 2
            if isReached(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
