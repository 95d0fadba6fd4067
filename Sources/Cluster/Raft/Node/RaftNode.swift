package import Core

/// A replica of the metadata log, implemented as a state machine without I/O.
///
/// `RaftRole` lists the roles and their transitions. Every input takes the current time and returns effects, which the
/// driver executes in order before the next input.
///
/// Durability: an effect that sends information to another replica follows the `persist` effect that makes this
/// information durable. Records are acknowledged only after `flushed`, both by a voter's fetch and by the leader for
/// itself. Records that are durable on a majority therefore survive any crash.
///
/// Source: KIP-595 (quorum), KIP-630 (snapshots), KIP-835 (check quorum), KIP-853 (voter changes), KIP-996 (pre-vote),
/// KIP-1166 (high watermark in fetches).
package struct RaftNode: Equatable, Sendable {
    package let configuration: RaftConfiguration
    /// The content of the `quorum-state` file after the returned effects are executed.
    package internal(set) var election: ElectionState
    package internal(set) var role: RaftRole
    /// The state of the log after the returned effects are executed.
    package internal(set) var log: EpochHistory
    /// The voter sets in that log.
    package internal(set) var voterHistory: VoterHistory
    /// All records below this offset are durable.
    package internal(set) var flushedOffset: Offset
    /// All records below this offset are committed; nil after a start until it is known.
    package internal(set) var highWatermark: Offset?
    /// The id of the latest snapshot.
    package internal(set) var snapshotID: OffsetAndEpoch?
    /// When this replica was last in contact with the leader or was leader itself; nil if neither has happened since
    /// the start.
    package internal(set) var leaderHeardAt: Instant?
    /// Set by `shutdown`. The replica no longer starts elections.
    package internal(set) var isShuttingDown = false
    /// How long the leader may leave a fetch unanswered before it counts as lost; nil to wait for the fetch timeout. A
    /// change applies from the next fetch on.
    package var silenceMax: Interval?

    /// Requests in flight: at most one for each replica, all sent by the current role.
    var outstanding: [OutstandingRequest] = []
    /// The number of consecutive lost elections since the last contact with a leader.
    var electionsLost = 0
    /// Whether a voter with records has asked for a vote while this one was catching up, so the cluster is not new.
    var hasSeenRecords = false
    var announced: AnnouncedLeader?
    var silent: SilentVoter?
    var truncationCount = 0
    var nextRequestID: OutboundRequestID = 1
    var random: SeededRandom
    var armedTimer: Instant?

    struct SilentVoter: Hashable, Sendable {
        var id: NodeID
        var until: Instant
    }

    struct OutstandingRequest: Hashable, Sendable {
        var id: OutboundRequestID
        var peer: NodeID
        var deadline: Instant
    }

    /// Creates a replica that is not started. `election` is the content of the `quorum-state` file, `log` the state of
    /// the log on disk, which must be flushed, `snapshotID` the latest snapshot, and `voterHistory` the voters in both.
    package init(
        configuration: RaftConfiguration, election: ElectionState, log: EpochHistory, snapshotID: OffsetAndEpoch?,
        voterHistory: VoterHistory = VoterHistory(), seed: UInt64
    ) {
        precondition(
            election.epoch >= log.lastEpoch, "the quorum state is older than the log: a vote may have been forgotten")
        precondition(log.start.offset == 0 || snapshotID != nil, "a log that lost its beginning needs a snapshot")
        self.configuration = configuration
        self.election = election
        self.log = log
        self.voterHistory = voterHistory
        self.flushedOffset = log.endOffset
        self.snapshotID = snapshotID
        self.highWatermark = snapshotID.map { max($0.offset, log.start.offset) }
        self.random = SeededRandom(seed: seed)
        self.role = .unattached(UnattachedState(electionDeadline: .distantFuture))
    }

    // MARK: State

    package var epoch: LeaderEpoch { self.election.epoch }

    /// The leader of the current epoch if this replica is or follows it.
    package var leaderID: NodeID? {
        switch self.role {
        case .leader: self.localID
        case .follower(let follower): follower.leaderID
        case .unattached, .prospective, .candidate, .resigned: nil
        }
    }

    package var isLeader: Bool {
        if case .leader = self.role { true } else { false }
    }

    /// Whether the log contains records that are not flushed. The driver then starts a flush.
    package var needsFlush: Bool { self.flushedOffset < self.log.endOffset }

    /// The ticket for a flush that starts now.
    package var flushTicket: FlushTicket {
        FlushTicket(endOffset: self.log.endOffset, truncationCount: self.truncationCount)
    }

    /// Whether the process can exit: this replica is not leader, and the voters know about its resignation.
    package var isReadyToStop: Bool {
        switch self.role {
        case .leader: false
        case .resigned(let resigned): resigned.unacknowledged.isEmpty
        case .unattached, .prospective, .candidate, .follower: true
        }
    }

    // MARK: Inputs of the process

    /// The first input. Must be called exactly once.
    package mutating func start(now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        let isAlone = self.isVoter && self.voters.majority == 1
        let delay = isAlone ? .zero : self.randomInterval(below: RaftConfiguration.initialElectionDelayMax)
        self.role = .unattached(self.unattachedState(electionDeadline: now + delay, now: now))
        self.settle(now, &effects)
        return effects
    }

    /// The time of `RaftEffect.setTimer` has come. Other calls have no effect.
    package mutating func timerFired(now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if let armedTimer, armedTimer <= now { self.armedTimer = nil }
        self.settle(now, &effects)
        return effects
    }

    /// Resigns if this replica is leader of `epoch`, for example because its controller failed.
    package mutating func resign(epoch: LeaderEpoch, now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        if epoch == self.epoch, self.isLeader { self.becomeResigned(now, &effects) }
        self.settle(now, &effects)
        return effects
    }

    /// Starts a controlled shutdown. A leader resigns. Continue to pass inputs until `isReadyToStop`.
    package mutating func shutdown(now: Instant) -> [RaftEffect] {
        var effects: [RaftEffect] = []
        self.isShuttingDown = true
        switch self.role {
        case .leader: self.becomeResigned(now, &effects)
        case .unattached, .prospective, .candidate: self.becomeUnattached(epoch: self.epoch, now, &effects)
        case .resigned(var state):
            state.electionDeadline = .distantFuture
            self.role = .resigned(state)
        case .follower: break
        }
        self.settle(now, &effects)
        return effects
    }

    var localID: NodeID { self.configuration.local.id }
}
