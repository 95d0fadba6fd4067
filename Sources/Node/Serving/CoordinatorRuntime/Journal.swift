package import Core

/// The log of a state machine: the metadata log or a partition of an internal topic. It reports commits with
/// `CoordinatorRuntime.committed` and the loss of leadership with `CoordinatorRuntime.resign`.
package protocol Journal<Record>: AnyObject {
    associatedtype Record

    /// The offset of the next record.
    var endOffset: Offset { get }

    /// The epoch in which this node is leader of the log.
    var leaderEpoch: LeaderEpoch { get }

    /// Appends records in order. If `isAtomic` is true, either all or none are appended.
    ///
    /// When this returns an offset, the records are in the log of this node. They are safe when they are reported as
    /// committed.
    func append(_ records: [Record], isAtomic: Bool) -> JournalAppend
}

/// The result of an append.
package enum JournalAppend: Equatable, Sendable {
    /// The offset of the first record. The others follow without gaps.
    case appended(first: Offset)
    /// Nothing was appended. A retry may succeed.
    case refused(ErrorCode)
    /// This node is no longer leader of the log.
    case lost
}
