package import Core
import System
import Wire

/// The result of appending a batch.
package enum AppendOutcome: Hashable, Sendable {
    /// The batch was appended from `baseOffset` to `lastOffset`, inclusive.
    case appended(baseOffset: Offset, lastOffset: Offset)
    /// The batch is a retry. It was appended earlier at these offsets, and nothing was written.
    case duplicate(baseOffset: Offset, lastOffset: Offset, timestamp: Timestamp)
    /// The producer state does not allow the batch. Nothing was written.
    case refused(ErrorCode)
}
