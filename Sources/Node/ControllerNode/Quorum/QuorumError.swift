package import Core
package import Log
package import Messages
package import Wire

/// An error after which the node cannot take part in the quorum. The log remains valid, but the process must be
/// restarted.
package enum QuorumError: Error, Sendable {
    /// An I/O error in the log, a snapshot or the quorum state file.
    case storage(LogError)
    /// A committed batch or a snapshot is corrupt.
    case records(RecordError)
    /// A committed record has an unsupported type.
    case metadata(MetadataRecordError)
    /// A committed record, or a record of the snapshot at this offset, contradicts the metadata before it.
    case inconsistent(at: Offset, reason: String)
    /// The leader belongs to a recovered or restored quorum, and this node has the metadata of the one before. It would
    /// take the logs that the new metadata lacks for those of deleted topics.
    case replacedQuorum
    /// The leader's records or snapshot do not continue the committed metadata of this node.
    case otherHistory
}
