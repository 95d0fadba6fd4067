import Core
import Messages
import Metadata
import Wire

/// A group of the classic protocol: members join, one of them assigns, all fetch their part of it.
///
/// Transitions:
///
///     empty               -> preparingRebalance   a member joins
///     preparingRebalance  -> completingRebalance  the join phase ended with members
///     preparingRebalance  -> empty                it ended without
///     completingRebalance -> stable               the leader's assignment was written
///     completingRebalance -> preparingRebalance   a member joined, changed, left or did not sync
///     stable              -> preparingRebalance   the same
///
/// The log holds the last generation that became stable, or that the group is empty: `init(_:_:)` is the group after a
/// takeover. Who joins, who waits and all timers live here only.
struct ClassicGroup: Sendable {
    enum Phase: Equatable, Sendable {
        case empty
        case preparingRebalance
        case completingRebalance
        case stable

        var name: String {
            switch self {
            case .empty: "Empty"
            case .preparingRebalance: "PreparingRebalance"
            case .completingRebalance: "CompletingRebalance"
            case .stable: "Stable"
            }
        }
    }

    /// The protocol type of consumers. The coordinator can decode their subscriptions.
    static let consumerProtocolType = "consumer"

    let id: GroupID
    var phase: Phase = .empty
    /// When the current phase began; nil if a broker before 2.1 wrote the group.
    var phaseTimestamp: Timestamp?
    var generation: Int32 = 0
    /// Nil before the first member has joined.
    var protocolType: String?
    /// The assignor of this generation.
    var protocolName: String?
    /// The member that assigns partitions.
    var leader: String?
    /// By id.
    var members: [String: ClassicMember] = [:]
    /// Member ids by group instance id.
    var instances: [String: String] = [:]
    /// Assigned member ids that have not joined yet. The join phase waits for them until their sessions expire.
    var pendingMembers: [String: Deadline] = [:]
    /// The number of members that support a protocol.
    var supporterCounts: [String: Int] = [:]
    /// The number of members with a waiting JoinGroup.
    var joinedCount = 0
    /// Members of the generation that have not sent SyncGroup.
    var unsyncedMembers: Set<String> = []
    /// The topics of all members; nil if unknown.
    var subscribedTopics: Set<String>?
    /// The end of the join phase, or of the sync phase.
    var phaseDeadline = Deadline()
    /// Set during the initial delay of a group that was empty.
    var initialDelay: InitialDelay?
    /// A static member whose new id is being written.
    var replacement: StaticReplacement?
    /// The last record of the group, which the next coordinator would load.
    var logged: GroupMetadataValue?
    private var nextOrder: UInt64 = 0

    /// The initial delay of a group that was empty. Each new member extends it.
    struct InitialDelay: Equatable, Sendable {
        var current: Interval
        /// The maximum extension.
        var left: Interval
        var hasNewMember = false
    }

    struct StaticReplacement: Sendable {
        var oldMember: ClassicMember
        var newID: String
        var leader: String?
    }

    /// Creates an empty group.
    init(_ id: GroupID, time: Timestamp) {
        self.id = id
        self.phaseTimestamp = time
    }

    /// Creates the group from the log.
    init(_ id: GroupID, _ stored: GroupMetadataValue) {
        self.id = id
        self.phase = stored.members.isEmpty ? .empty : .stable
        self.phaseTimestamp = stored.currentStateTimestamp == .none ? nil : stored.currentStateTimestamp
        self.generation = stored.generation
        self.protocolType = stored.protocolType.isEmpty ? nil : stored.protocolType
        self.protocolName = stored.protocol
        self.leader = stored.leader
        for member in stored.members { self.add(ClassicMember(member, protocolName: stored.protocol)) }
        self.subscribedTopics = self.readSubscriptions()
        // `stored` would keep a buffer of the log alive.
        self.logged = self.value()
    }
}

// MARK: - Members

extension ClassicGroup {
    /// Ordered by join time.
    var orderedMembers: [ClassicMember] { self.members.values.sorted { $0.order < $1.order } }

    var hasEveryoneJoined: Bool { self.joinedCount == self.members.count && self.pendingMembers.isEmpty }

    /// The maximum of the members' rebalance timeouts.
    var rebalanceTimeout: Interval { self.members.values.lazy.map(\.rebalanceTimeout).max() ?? .zero }

    mutating func add(_ member: ClassicMember) {
        var member = member
        member.order = self.nextOrder
        self.nextOrder += 1
        if let instance = member.instanceID { self.instances[instance] = member.id }
        self.countSupport(of: member.protocols, by: 1)
        if member.isWaitingToJoin { self.joinedCount += 1 }
        self.pendingMembers[member.id] = nil
        self.members[member.id] = member
    }

    /// Removes a member or a pending id. A waiting request of the member is rejected; its client rejoins if it is still
    /// running.
    mutating func remove(_ memberID: String, _ turn: inout Turn) {
        self.pendingMembers[memberID] = nil
        self.unsyncedMembers.remove(memberID)
        guard var member = self.members.removeValue(forKey: memberID) else { return }
        self.countSupport(of: member.protocols, by: -1)
        if let instance = member.instanceID { self.instances[instance] = nil }
        // The next join phase elects another leader.
        if self.leader == memberID { self.leader = nil }
        self.refuseCalls(of: &member, .unknownMemberID, memberID: "", &turn)
    }

    /// Rejects the waiting request of a member.
    mutating func refuseCalls(
        of member: inout ClassicMember, _ error: ErrorCode, memberID: String, _ turn: inout Turn
    ) {
        if let call = member.takeJoinCall() {
            self.joinedCount -= 1
            turn.answer(call, .join(Self.refusal(error, memberID: memberID)))
        }
        if let call = member.takeSyncCall() { turn.answer(call, .sync(SyncGroupResponse(error: error))) }
    }

    /// Lets the member wait for the end of the join phase.
    mutating func wait(_ memberID: String, toJoin call: CallID, _ turn: inout Turn) {
        let before = self.members[memberID]?.wait(.toJoin(call)) ?? .no
        switch before {
        case .no: self.joinedCount += 1
        case .toJoin(let older): turn.answer(older, .join(Self.refusal(.rebalanceInProgress, memberID: memberID)))
        case .toSync(let older):
            self.joinedCount += 1
            turn.answer(older, .sync(SyncGroupResponse(error: .rebalanceInProgress)))
        }
    }

    mutating func countSupport(of protocols: [ClassicMember.SupportedProtocol], by change: Int) {
        for entry in protocols {
            let count = self.supporterCounts[entry.name, default: 0] + change
            self.supporterCounts[entry.name] = count > 0 ? count : nil
        }
    }

    /// Checks that a request comes from a current member.
    func admit(_ memberID: String, instanceID: String?) throws(GroupRefusal) {
        if let instanceID {
            guard let present = self.instances[instanceID] else { throw GroupRefusal(.unknownMemberID) }
            guard present == memberID else { throw GroupRefusal(.fencedInstanceID) }
        }
        guard self.members.index(forKey: memberID) != nil else { throw GroupRefusal(.unknownMemberID) }
    }

    /// Restarts the session timeout of a member.
    mutating func refreshSession(of memberID: String, _ turn: inout Turn) {
        self.members[memberID]?.refreshSession(in: self.id, &turn)
    }
}

// MARK: - Offsets

extension ClassicGroup {
    func admitCommit(by committer: OffsetCommitter) throws(GroupRefusal) {
        // In an empty group, a consumer with manually assigned partitions can commit.
        if committer.generation < 0, self.phase == .empty { return }
        if committer.generation >= 0 || !committer.memberID.isEmpty || committer.instanceID != nil {
            try self.admit(committer.memberID, instanceID: committer.instanceID)
            guard committer.generation == self.generation else { throw GroupRefusal(.illegalGeneration) }
        } else if !committer.isTransactional, self.phase != .empty {
            throw GroupRefusal(.unknownMemberID)
        }
        if !committer.isTransactional, self.phase == .completingRebalance { throw GroupRefusal(.rebalanceInProgress) }
    }

    func isSubscribed(to topic: String) -> Bool {
        self.subscribedTopics?.contains(topic) ?? (self.protocolType == Self.consumerProtocolType)
    }

    var offsetExpiry: OffsetExpiry {
        guard let protocolType else { return .afterCommit }
        switch self.phase {
        case .empty: return self.phaseTimestamp.map { .after($0) } ?? .afterCommit
        case .stable where protocolType == Self.consumerProtocolType && self.subscribedTopics != nil:
            return .afterCommit
        case .stable, .preparingRebalance, .completingRebalance: return .never
        }
    }

    /// The subscribed topics of this generation; nil if the members do not use the consumer protocol, or if
    /// they name too many topics together to read them all.
    func readSubscriptions() -> Set<String>? {
        guard self.protocolType == Self.consumerProtocolType else { return nil }
        var topics: Set<String> = []
        var elementsLeft = ByteReader.arrayCountMax
        for member in self.members.values {
            let metadata = member.metadata(for: self.protocolName)
            // All versions begin with the fields of version 0.
            guard let subscription = metadata.subscription(versionMax: 0, elementsLeft: &elementsLeft) else {
                return nil
            }
            topics.formUnion(subscription.topics)
        }
        return topics
    }
}
