package import Core
import System
import Wire

/// Checks what a read has found in a file, without the log's lock.
package struct ReadCheck: Sendable {
    /// From the offset of the read to the end of the segments in which it may find its batches.
    package let offsets: Range<Offset>
    fileprivate let segments: [SegmentCheck]

    /// Whether a repair of these segments has failed.
    package var lacksGoodCopy: Bool { self.segments.contains(where: \.lacksGoodCopy) }

    /// The intact and whole batches at the start of a region or of its copy. Blocks on the disk.
    ///
    /// Throws `corruptBatch` if there are none.
    ///
    /// - Parameter position: that of the `LogRead`.
    package func intactPart(of region: FileRegion, at position: LogPosition) throws(LogError) -> FileRegion {
        guard let file = region.owner as? OpenFile,
            let index = self.segments.firstIndex(where: { $0.offsets.lowerBound == position.segmentBaseOffset })
        else { preconditionFailure("the region belongs to another read") }
        for passed in self.segments[..<index] {
            _ = try passed.boundary(at: passed.writtenSize, before: passed.offsets.upperBound)
        }
        let segment = self.segments[index]
        let start = Int(region.offset)
        var window = FileWindow(file, start..<start + region.count)
        let end = try segment.intactEnd(from: try self.boundary(at: start, of: segment, in: &window), in: &window)
        guard end.position > start else { throw segment.damage(at: start) }
        return region[0..<end.position - start]
    }

    /// The batches before the first one are read only if something about it is unusual.
    private func boundary(
        at position: Int, of segment: SegmentCheck, in window: inout FileWindow
    ) throws(LogError) -> SegmentCheck.Boundary {
        guard let first = try window.header(at: position, left: window.end - position),
            first.lastOffset < segment.offsets.upperBound
        else { throw segment.damage(at: position) }
        if first.baseOffset <= self.offsets.lowerBound, segment.agreesWithEpochs(first),
            try segment.offset(at: first.endPosition) == first.lastOffset + 1
        {
            return SegmentCheck.Boundary(position: position, offset: first.baseOffset)
        }
        return try segment.boundary(at: position, before: first.baseOffset)
    }
}

extension PartitionLog {
    /// The check for a read from `offset` that was planned since the log last changed. Reads no file.
    package func prepareCheck(from offset: Offset) -> ReadCheck {
        let index = self.segmentIndex(for: offset) ?? 0
        let indexes = [index] + self.successors(of: index, maySkip: offset < self.spareHeadersEnd)
        return ReadCheck(
            offsets: offset..<max(offset, self.endOffset(ofSegment: indexes[indexes.count - 1])),
            segments: indexes.map { SegmentCheck(ofSegment: $0, in: self, from: offset) })
    }
}
