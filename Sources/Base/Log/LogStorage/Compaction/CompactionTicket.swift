package import Core
import System

/// The information that a compaction needs about a log. Created with the log's lock and used without it.
package struct CompactionTicket: Sendable {
    /// The part from here to `endOffset` is searched for keys.
    package let dirtyStart: Offset
    /// The end of the last segment to compact.
    package let endOffset: Offset
    let logEndOffset: Offset
    /// Whether records are older than `max.compaction.lag.ms`.
    let isOverdue: Bool
    /// All segments from the start of the log.
    let segments: [ClosedSegment]
    let aborted: [AbortedTransaction]
    let producers: [ProducerID: (epoch: ProducerEpoch, lastOffset: Offset?)]
    let configuration: LogConfiguration
    let folder: String
    let cache: OpenFileCache
    let changes: Int
    let spareHeadersEnd: Offset
    let now: Timestamp
}
