import Core
import System
import Wire

extension SegmentIndex {
    /// Reading so many entries costs little more than reading a single entry.
    private static var blockCount: Int { 512 }

    /// The last entry for which `isNotAfter` is true, and the entry after it. May block on the disk, but does not wait for
    /// queued changes: entries that are neither in memory nor written count as absent.
    func writtenEntries(around isNotAfter: (Entry) -> Bool) throws(FileSystemError) -> (last: Entry?, next: Entry?) {
        if let known = self.lastEntryInMemory(where: isNotAfter) {
            return (known.entry, try self.entry(after: known.index))
        }
        var found: (last: Entry?, next: Entry?) = (nil, nil)
        guard let file = try self.slot.fileIfPresent() else { return found }
        var low = 0
        var high = self.count
        while low < high {
            let start = max(low, (low + high - Self.blockCount) / 2)
            let wantedCount = min(Self.blockCount, high - start)
            let bytes = try file.readSlice(at: Int64(start * Entry.size), count: wantedCount * Entry.size)
            defer { withExtendedLifetime(bytes) {} }
            let entry = { (index: Int) in Entry(reading: bytes.pointer + index * Entry.size) }
            let readCount = bytes.count / Entry.size
            let split = (0..<readCount).partitioningIndex { !isNotAfter(entry($0)) }
            if split > 0 {
                found.last = entry(split - 1)
                low = start + split
            }
            if split < readCount { found.next = entry(split) }
            if split < wantedCount { high = start + split }
        }
        return found
    }
}
