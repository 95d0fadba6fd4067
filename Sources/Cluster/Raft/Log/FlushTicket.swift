package import Core

/// The part of the log that is durable when a flush that starts now has completed.
///
/// Create it before the flush starts and pass it to `flushed` when the flush has completed. A truncation in between
/// invalidates it, because records written after the truncation are not covered by the flush.
package struct FlushTicket: Hashable, Sendable {
    package let endOffset: Offset
    let truncationCount: Int
}
