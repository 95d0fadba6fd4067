import Core

/// The time from which the offset retention of a group is measured.
enum OffsetExpiry: Equatable, Sendable {
    case never
    /// The retention starts with each commit. Offsets of subscribed topics do not expire.
    case afterCommit
    /// The retention of all offsets starts at this time.
    case after(Timestamp)
}
