package import Core
import System
import Wire

/// Checks a part of a segment's file, without the log's lock and without filling the page cache.
package struct ScrubTicket: Sendable {
    package enum Outcome: Sendable {
        /// The batches below this offset are intact, as far as they are written.
        case intact(upTo: Offset, byteCount: Int)
        case damaged(LogDamage)
    }

    fileprivate let segment: SegmentCheck
    fileprivate let offset: Offset
    fileprivate let truncations: Int

    /// Checks about `bytesMax` bytes, and at least one batch. Blocks on the disk.
    package func perform(bytesMax: Int) throws(LogError) -> Outcome {
        let segment = self.segment
        let start = try segment.indexedStart()
        var window = FileWindow(try segment.file(), start.position..<segment.writtenSize, sparesCache: true)
        var boundary = start
        while boundary.position < segment.writtenSize {
            if boundary.offset > self.offset, boundary.position - start.position >= bytesMax {
                return .intact(upTo: boundary.offset, byteCount: boundary.position - start.position)
            }
            guard let next = try segment.pass(from: boundary, in: &window) else {
                let stored = try segment.header(at: boundary.position)?.baseOffset
                return .damaged(LogDamage(ticket: self, start: boundary, storedOffset: stored))
            }
            boundary = next
        }
        return .intact(upTo: segment.offsets.upperBound, byteCount: boundary.position - start.position)
    }
}

/// The place in a segment at which its intact batches end. The same batches from another replica can overwrite what follows.
package struct LogDamage: Sendable {
    /// The most bytes that one repair replaces.
    package static let bytesMax = 4 << 20

    fileprivate let ticket: ScrubTicket
    fileprivate let start: SegmentCheck.Boundary
    /// The base offset in the damaged batch, which may be wrong.
    fileprivate let storedOffset: Offset?

    private var segment: SegmentCheck { self.ticket.segment }

    package var path: String { self.segment.log.path }
    package var position: Int { self.start.position }
    /// From the end of the intact batches to the end of the segment.
    package var offsets: Range<Offset> { self.start.offset..<self.segment.offsets.upperBound }

    /// The offsets at which the damaged batch may begin, the more likely one first.
    package var baseOffsets: [Offset] {
        guard let stored = self.storedOffset, stored > self.start.offset, self.offsets.contains(stored) else {
            return [self.start.offset]
        }
        return [stored, self.start.offset]
    }

    /// The batches at the start of `copy` that belong in place of the damaged ones; nil if it has none. Blocks on the disk.
    ///
    /// Batches with the same offsets and epochs have the same history. Compaction may have removed other records from them,
    /// so they must also end exactly where the segment goes on.
    ///
    /// - Parameter copy: what another replica has from one of `baseOffsets` on.
    package func replacement(in copy: ByteSlice, from baseOffset: Offset) throws(LogError) -> ByteSlice? {
        var batches = CheckedBatches(copy, following: Int(Int32.max))
        var end = baseOffset
        let stored = try self.segment.header(at: self.position)
        // A valid checksum still tells the batch from others whose offset it may claim.
        let checksum = try stored?.hasValidChecksum(in: self.segment.file()) == true ? stored?.header?.crc : nil
        while let batch = try batches.next()?.batch {
            guard batch.baseOffset == end || batch.header == nil, self.offsets.contains(batch.lastOffset),
                self.segment.agreesWithEpochs(batch), self.position + batch.endPosition <= self.segment.writtenSize,
                batch.position > 0 || checksum == nil || batch.header?.crc == checksum
            else { return nil }
            end = batch.lastOffset + 1
            guard let next = try self.segment.offset(at: self.position + batch.endPosition) else { continue }
            let mayPrecedeGap = batch.position == 0 && batch.baseOffset == self.storedOffset
            if next == end || next > end && mayPrecedeGap { return copy[0..<batch.endPosition] }
        }
        return nil
    }

    /// Overwrites the damage with a `replacement`, which survives a power loss when this returns. Blocks on the disk.
    ///
    /// `PartitionLog.isCurrent` must hold, and the log must be neither truncated nor flushed meanwhile. Throws `corruptBatch` if
    /// the disk still returns wrong bytes, and `storage` as a flush does.
    package func overwrite(with replacement: ByteSlice) throws(LogError) {
        let positions = self.position..<self.position + replacement.count
        precondition(positions.upperBound <= self.segment.writtenSize, "a repair does not extend a segment")
        let file = try self.segment.file()
        try LogError.storage { () throws(FileSystemError) in
            try file.write(replacement.array, at: Int64(positions.lowerBound))
            try file.synchronize()
        }
        try self.evict()
        var window = FileWindow(file, positions, sparesCache: true)
        let end = try self.segment.intactEnd(from: self.start, in: &window)
        guard end.position == positions.upperBound else { throw self.segment.damage(at: end.position) }
    }

    /// Makes the next read ask the disk again, which may have returned wrong bytes only once.
    package func evict() throws(LogError) {
        let first = self.position - self.position % OpenFile.blockBytes
        try self.segment.file().evict(at: Int64(first), count: Int64(Self.bytesMax))
    }
}

extension PartitionLog {
    /// Nil if the log has no batch from `offset` on, or is closed. Reads no file.
    package func prepareScrub(from offset: Offset) -> ScrubTicket? {
        let offset = max(offset, self.localStartOffset)
        guard !self.isFailed, offset < self.logEndOffset, let index = self.segmentIndex(for: offset) else { return nil }
        return ScrubTicket(
            segment: SegmentCheck(ofSegment: index, in: self, from: offset), offset: offset,
            truncations: self.truncations)
    }

    /// Whether the damaged file is still a part of the log, was not truncated, and may be changed.
    package func isCurrent(_ damage: LogDamage) -> Bool {
        !self.isFailed && !self.isBeingTruncated && self.truncations == damage.ticket.truncations
            && self.segments.contains { $0.log === damage.ticket.segment.log && !$0.isLink }
    }

    /// Notes whether the last repair of the segment with `offset` has failed; see `ReadCheck.lacksGoodCopy`.
    package func noteRepair(at offset: Offset, hasFailed: Bool) {
        self.segments[self.segmentIndex(for: offset) ?? 0].lacksGoodCopy = hasFailed
    }
}
