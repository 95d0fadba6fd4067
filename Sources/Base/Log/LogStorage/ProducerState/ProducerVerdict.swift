package import Core

/// The result of validating a producer's batch.
package enum ProducerVerdict: Hashable, Sendable {
    case accepted
    /// The batch is a retry of the one at these offsets (inclusive) with this timestamp.
    case duplicate(baseOffset: Offset, lastOffset: Offset, timestamp: Timestamp)
    /// The batch is rejected with this error.
    case refused(ErrorCode)
}
