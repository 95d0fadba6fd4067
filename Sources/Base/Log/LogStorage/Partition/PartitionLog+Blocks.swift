package import Core
import System

/// Numbers the blocks of the page cache through all segments of a log. Each segment begins with a new block.
///
/// Rolls, deletions and truncations keep the numbers. A compaction shifts them up to the last segment that it rewrites.
struct BlockNumbers {
    /// One for each segment, unless `isOutdated`.
    private(set) var starts: [(baseOffset: Offset, block: Int)] = []
    var isOutdated = true

    mutating func update(for segments: [LogSegment], blockBytes: Int) {
        var block = 0
        let starts = segments.map { segment in
            defer { block += segment.size / blockBytes + 1 }
            return (baseOffset: segment.baseOffset, block: block)
        }
        // A log without any of its earlier segments goes on after the largest one that there can be.
        var shift = self.starts.last.map { $0.block + Int(Int32.max) / blockBytes + 1 } ?? 0
        var (old, new) = (self.starts[...], starts[...])
        while let before = old.last, let after = new.last {
            if before.baseOffset == after.baseOffset {
                shift = before.block - after.block
                break
            }
            if before.baseOffset > after.baseOffset { old.removeLast() } else { new.removeLast() }
        }
        self.starts = starts.map { ($0.baseOffset, $0.block + shift) }
        self.isOutdated = false
    }
}

/// Parts of log files, to be moved into or out of the page cache without the log's lock.
package struct LogPages: Sendable {
    fileprivate var parts: [(file: FileSlot, positions: Range<Int>)] = []
    /// Without the empty rest of the last block of each segment.
    package fileprivate(set) var byteCount = 0

    /// Blocks on the disk.
    package func load() { self.forEach { $0.load(at: $1, count: $2) } }

    /// Pages that are not on the disk yet stay.
    package func release() { self.forEach { $0.evict(at: $1, count: $2) } }

    private func forEach(_ body: (OpenFile, _ offset: Int64, _ count: Int64) -> Void) {
        for part in self.parts {
            do throws(FileSystemError) {
                body(try part.file.file(), Int64(part.positions.lowerBound), Int64(part.positions.count))
            } catch {
                // The segment was deleted. Other errors are for reads and writes to report.
                continue
            }
        }
    }
}

/// The log in blocks of `FileSystemPort.cacheBlockBytes`. Nothing here reads a file.
extension PartitionLog {
    /// The last one takes the next append.
    package var blocks: Range<Int> {
        self.block(0, inSegment: 0)..<self.block(self.active.size, inSegment: self.segments.count - 1) + 1
    }

    /// The blocks of a read; nil if the log does not have its bytes any more.
    package func blocks(from position: LogPosition, byteCount: Int) -> Range<Int>? {
        let end = position.positionInSegment + byteCount
        guard byteCount > 0, let index = self.segmentIndex(for: position.segmentBaseOffset),
            self.segments[index].baseOffset == position.segmentBaseOffset, end <= self.segments[index].size
        else { return nil }
        return self.block(position.positionInSegment, inSegment: index)..<self.block(end - 1, inSegment: index) + 1
    }

    package func blocks(ofSegmentWith offset: Offset) -> Range<Int> {
        self.blocks(ofSegment: self.segmentIndex(for: offset) ?? 0)
    }

    /// The first block that may not be on the disk.
    ///
    /// - Parameter byteCount: that of the `WriteOutTicket` in progress.
    package func firstUnwrittenBlock(writingOut byteCount: Int) -> Int {
        let unflushed = self.segments[(self.segmentIndex(for: self.recoveryPoint) ?? 0)...]
        let index = unflushed.firstIndex { $0.writtenOutSize < $0.size } ?? self.segments.count - 1
        let segment = self.segments[index]
        return self.block(max(0, min(segment.writtenOutSize, segment.size) - byteCount), inSegment: index)
    }

    /// The block of an offset, if all records of its segment were equally large.
    package func estimatedBlock(of offset: Offset) -> Int {
        let index = self.segmentIndex(for: offset) ?? 0
        let segment = self.segments[index]
        let count = max(1, self.endOffset(ofSegment: index) - segment.baseOffset)
        let share = Double(min(max(0, offset - segment.baseOffset), count)) / Double(count)
        return self.block(Int(Double(segment.size) * share), inSegment: index)
    }

    /// - Parameter ranges: within `blocks`.
    package func pages(of ranges: [Range<Int>]) -> LogPages {
        var pages = LogPages()
        let blockBytes = self.fileSystem.cacheBlockBytes
        for range in ranges {
            for index in self.segmentIndex(ofBlock: range.lowerBound)..<self.segments.count {
                let blocks = self.blocks(ofSegment: index)
                let (first, part) = (blocks.lowerBound, range.clamped(to: blocks))
                guard !part.isEmpty else { break }
                let positions = (part.lowerBound - first) * blockBytes..<(part.upperBound - first) * blockBytes
                pages.parts.append((self.segments[index].log, positions))
                pages.byteCount += positions.clamped(to: 0..<self.segments[index].size).count
            }
        }
        return pages
    }

    private func blocks(ofSegment index: Int) -> Range<Int> {
        self.block(0, inSegment: index)..<self.block(self.segments[index].size, inSegment: index) + 1
    }

    private func segmentIndex(ofBlock block: Int) -> Int {
        max(0, self.segments.indices.partitioningIndex { self.block(0, inSegment: $0) > block } - 1)
    }

    private func block(_ position: Int, inSegment index: Int) -> Int {
        let blockBytes = self.fileSystem.cacheBlockBytes
        if self.blockNumbers.isOutdated { self.blockNumbers.update(for: self.segments, blockBytes: blockBytes) }
        return self.blockNumbers.starts[index].block + position / blockBytes
    }
}
