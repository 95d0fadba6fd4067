import Core
import Messages
import Metadata

/// Collects the records and effects of one command or tick.
struct Turn {
    let context: MachineContext
    let configuration: GroupConfiguration
    var records: [GroupRecord] = []
    var effects: [GroupEffect] = []
    fileprivate(set) var timers: [GroupTimers.Entry] = []

    init(_ context: MachineContext, _ configuration: GroupConfiguration) {
        self.context = context
        self.configuration = configuration
    }

    mutating func answer(_ call: CallID, _ answer: GroupAnswer) {
        self.effects.append(.answer(call, answer))
    }
}

/// Identifies a timer.
struct GroupTimer: Hashable, Sendable {
    enum Purpose: Hashable, Sendable {
        /// The session timeout of a classic member.
        case session(member: String)
        /// The end of the join or sync phase of a classic group.
        case rebalance
        /// The session timeout of a consumer group member.
        case consumerSession(member: String)
        /// The deadline for a member to revoke partitions.
        case revocation(member: String)
        /// The deadline for a member with the classic protocol in a consumer group to rejoin or to send SyncGroup.
        case classicJoin(member: String)
        case classicSync(member: String)
        /// The group was converted or may have to be converted.
        case conversion
        /// The session timeout of a share group member, and the time at which its next heartbeat is overdue.
        case shareSession(member: String)
        case shareHeartbeat(member: String)
        /// The session timeout of a streams group member, and its deadline to revoke tasks.
        case streamsSession(member: String)
        case taskRevocation(member: String)
        /// A streams group that was empty waits for more members.
        case initialDelay
    }

    let group: GroupID
    let purpose: Purpose
}

/// A deadline that can be moved or cancelled cheaply.
///
/// Moving a deadline does not remove its queued timer. When the timer fires, it is checked against the current
/// deadline. A heartbeat therefore only stores a new time.
struct Deadline: Equatable, Sendable {
    /// When the deadline expires; nil if it is not set.
    private(set) var due: Instant?
    /// When the valid queued timer fires.
    private var queued: Instant = .distantFuture

    mutating func set(_ due: Instant, _ timer: @autoclosure () -> GroupTimer, _ turn: inout Turn) {
        self.due = due
        guard due < self.queued else { return }
        self.queued = due
        turn.timers.append(GroupTimers.Entry(instant: due, timer: timer()))
    }

    mutating func cancel() {
        self.due = nil
    }

    /// Called when a timer fires that was queued for `instant`.
    ///
    /// - Returns: true if the deadline has expired. It is then removed.
    mutating func rings(_ instant: Instant, _ timer: GroupTimer, _ turn: inout Turn) -> Bool {
        guard instant == self.queued else { return false }
        self.queued = .distantFuture
        guard let due = self.due else { return false }
        guard due <= turn.context.now else {
            self.set(due, timer, &turn)
            return false
        }
        self.due = nil
        return true
    }
}

/// The timers of all groups of a coordinator, as a heap with the earliest first. Timers with the same time fire in the
/// order in which they were added.
struct GroupTimers: Sendable {
    struct Entry: Comparable, Sendable {
        var instant: Instant
        var timer: GroupTimer
        fileprivate var sequence: UInt64 = 0

        init(instant: Instant, timer: GroupTimer) {
            self.instant = instant
            self.timer = timer
        }

        static func < (lhs: Entry, rhs: Entry) -> Bool {
            (lhs.instant, lhs.sequence) < (rhs.instant, rhs.sequence)
        }
    }

    private var heap = MinHeap<Entry>()
    private var sequence: UInt64 = 0

    var next: Instant { self.heap.first?.instant ?? .distantFuture }

    mutating func add(_ entry: Entry) {
        var entry = entry
        entry.sequence = self.sequence
        self.sequence += 1
        self.heap.add(entry)
    }

    /// Removes and returns the first timer that is due at `now`.
    mutating func pop(_ now: Instant) -> Entry? {
        guard let first = self.heap.first, first.instant <= now else { return nil }
        return self.heap.pop()
    }
}
