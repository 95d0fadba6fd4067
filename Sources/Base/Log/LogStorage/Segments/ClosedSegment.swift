import Core
import System

/// The description of a closed segment. Compaction uses it to read the segment and to return new segments, without the
/// log's lock.
struct ClosedSegment: Sendable {
    let baseOffset: Offset
    /// The base offset of the next segment.
    let endOffset: Offset
    let log: FileSlot
    let offsetIndex: SegmentIndex<OffsetIndexEntry>
    let timeIndex: SegmentIndex<TimeIndexEntry>
    let abortedTransactions: TransactionIndex
    let size: Int
    let maxTimestamp: LogSegment.MaxTimestamp
    let modified: Timestamp

    init(_ segment: LogSegment, endOffset: Offset) {
        self.baseOffset = segment.baseOffset
        self.endOffset = endOffset
        self.log = segment.log
        self.offsetIndex = segment.offsetIndex
        self.timeIndex = segment.timeIndex
        self.abortedTransactions = segment.abortedTransactions
        self.size = segment.size
        self.maxTimestamp = segment.maxTimestamp
        self.modified = segment.modified
    }

    /// The existing files. Without aborted transactions there is no transaction index.
    var files: [FileSlot] {
        let indexes = [self.log, self.offsetIndex.slot, self.timeIndex.slot]
        return self.abortedTransactions.entries.isEmpty ? indexes : indexes + [self.abortedTransactions.slot]
    }

    var outline: SegmentOutline {
        SegmentOutline(
            baseOffset: self.baseOffset, endOffset: self.endOffset, size: self.size,
            offsetIndexSize: self.offsetIndex.count * OffsetIndexEntry.size,
            timeIndexSize: self.timeIndex.count * TimeIndexEntry.size)
    }
}

/// A compacted segment and the segments that it replaces. It is complete and durable, but its file names still have a
/// suffix that hides them from the log.
package struct SegmentReplacement: Sendable {
    let segment: ClosedSegment
    /// The log files of the old segments.
    let sources: [FileSlot]
    /// The number of changes to closed segments when the compaction began.
    let changes: Int
    let folder: String
    let fileSystem: FileSystemPort

    /// Waits until the renames are on disk. Call it without the log's lock once `PartitionLog.replace` is settled.
    package func synchronize() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in try self.fileSystem.synchronizeDirectory(self.folder) }
    }
}
