import Core
import Metadata

/// The session and rebalance deadlines of the members of all groups except classic ones.
///
/// Deadlines are stored outside the groups because a group may be converted to another type and because the append of
/// the record that adds or removes a member may fail. When a deadline expires, the current state of the group decides.
struct MemberDeadlines: Sendable {
    private var deadlines: [GroupTimer: Deadline] = [:]

    /// If the tombstones of an expired member cannot be appended, the member is checked again after this time.
    static let removalRetryInterval = Interval.seconds(10)

    /// Replaces the deadline of `timer`.
    mutating func set(_ timer: GroupTimer, after interval: Interval, _ turn: inout Turn) {
        self.deadlines[timer, default: Deadline()].set(turn.context.now + interval, timer, &turn)
    }

    func isSet(_ timer: GroupTimer) -> Bool { self.deadlines[timer]?.due != nil }

    mutating func cancel(_ timer: GroupTimer) { self.deadlines[timer]?.cancel() }

    /// - Returns: true if the deadline has expired. It is then removed.
    mutating func rings(_ instant: Instant, _ timer: GroupTimer, _ turn: inout Turn) -> Bool {
        guard let isDue = self.deadlines[timer]?.rings(instant, timer, &turn) else { return false }
        if self.deadlines[timer]?.due == nil { self.deadlines[timer] = nil }
        return isDue
    }
}
