import Core

/// The change of the voter set that a leader works on. There is at most one.
///
/// | From | To | Cause |
/// |---|---|---|
/// | probing | catchingUp | the new voter supports `kraft.version` 1 |
/// | probing | ready | a voter that has moved answers at its new address |
/// | catchingUp | appending | it is an observer that has recently had the whole log |
/// | confirming | appending | a majority of the remaining voters has fetched twice since the request arrived |
/// | ready | appending | at once |
/// | appending | committing | the record is appended, and the request waits for its commit |
///
/// The change ends with its response: when it is committed, at its deadline, or with the leadership.
struct VoterChange: Hashable, Sendable {
    /// Nil if the leader updates its own endpoints.
    let requestID: InboundRequestID?
    /// The new set.
    var voters: VoterSet
    var phase: Phase
    /// When the current phase fails.
    var deadline: Instant
    /// When the request times out; nil if it is answered as soon as the record is appended.
    let commitDeadline: Instant?

    enum Phase: Hashable, Sendable {
        /// The leader asks the new or moved voter for its supported versions.
        case probing(Voter)
        case catchingUp(ReplicaKey)
        /// The leader waits for signs of life from the voters that remain after a removal. The first fetch of a
        /// voter may have been on its way when the voter died. The second shows that it got the answer.
        case confirming(since: Instant, isRepeat: Bool)
        case ready
        /// The driver appends the record.
        case appending
        case committing
    }
}
