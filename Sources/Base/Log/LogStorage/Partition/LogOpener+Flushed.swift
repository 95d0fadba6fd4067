import Core
import System

/// Checks the segments that recovery does not read.
extension LogOpener {
    /// The indexes of the segments whose transaction index has lost entries. If the list is lost or damaged, any may have.
    func segmentsWithLostAborts(_ listed: [ListedTransactionIndex]?) -> [Int] {
        guard let listed else { return Array(self.segments.indices) }
        let byOffset = Dictionary(listed.map { ($0.baseOffset, $0) }, uniquingKeysWith: { $1 })
        return self.segments.indices.filter { index in
            let segment = self.segments[index]
            guard let line = byOffset[segment.baseOffset], line.segmentSize == segment.size else { return false }
            return segment.abortedTransactions.entries.count < line.entryCount
        }
    }

    /// The indexes of the segments whose time index a power loss has shortened. Only the one that ends at the recovery point is
    /// checked, because its indexes may have been rebuilt since the last flush.
    ///
    /// Call it after `checkFlushedSegments`, which finds the timestamps at the end.
    func segmentsWithLostTimes() throws(LogError) -> [Int] {
        guard !self.origin.isClean,
            let next = self.segments.firstIndex(where: { $0.baseOffset == self.origin.recoveryPoint }), next > 0
        else { return [] }
        let segment = self.segments[next - 1]
        defer { segment.log.close() }
        return try segment.hasUnknownTimestamp() ? [next - 1] : []
    }

    /// Reads the first and the last batch headers of each closed segment below the recovery point, and reports gaps between
    /// segments.
    ///
    /// Throws `corruptFile` if a segment is zeroed or shortened. It is not truncated, because the controller may take this
    /// replica for complete, and the other replicas would then follow the truncation.
    func checkFlushedSegments(sizes: [String: Int64]) throws(LogError) {
        // The quorum reads all records of the metadata log that it needs.
        guard self.origin.mayHaveGaps else { return }
        for (segment, next) in zip(self.segments, self.segments.dropFirst()) {
            guard self.origin.isClean || next.baseOffset <= self.origin.recoveryPoint else { return }
            // Deleting the offset index is how an operator asks for a truncation at the damage.
            guard next.baseOffset > self.origin.logStartOffset,
                sizes[SegmentFileName.name(segment.baseOffset, .offsetIndex)] != nil
            else { continue }
            defer { segment.log.close() }
            let end = try self.checkedEnd(of: segment)
            guard end < next.baseOffset, segment.relative(next.baseOffset) != nil else { continue }
            let mayBeCompacted =
                next.baseOffset <= max(self.compactedGapsEnd, self.copiedGapsEnd)
                || !self.areGapsRecorded && self.origin.configuration.cleanupPolicy.contains(.compact)
            if segment.hasIndexEntry(atOrAfter: end), segment.size == 0 || !mayBeCompacted {
                throw Self.damage(of: segment, "it ends at offset \(end), not at \(next.baseOffset)")
            }
            // The loss of a segment whose indexes were there has been reported.
            guard !mayBeCompacted, sizes[SegmentFileName.name(end, .offsetIndex)] == nil else { continue }
            // An operator may have removed a segment, or Kafka may have compacted the log under an earlier policy.
            self.origin.report(
                RecoveryNotice(
                    .missesRecords, [SegmentFileName.name(segment.baseOffset, .log)],
                    cause: "the segment ends before the next one begins", firstOffset: end,
                    lastOffset: next.baseOffset - 1))
        }
    }

    private func checkedEnd(of segment: LogSegment) throws(LogError) -> Offset {
        var cursor = StoredBatchCursor(file: try segment.openFile(), from: 0, to: segment.size)
        do throws(LogError) {
            _ = try cursor.next()
            return try segment.endOffset()
        } catch {
            guard error.code == .corruptBatch else { throw error }
            throw Self.damage(of: segment, error.message)
        }
    }

    private static func damage(of segment: LogSegment, _ cause: String) -> LogError {
        LogError(
            .corruptFile,
            "\(segment.log.path) is damaged (\(cause)); restore it, or move the partition directory away if another "
                + "replica is in sync, or move the segment's files away to go on without its records")
    }
}
