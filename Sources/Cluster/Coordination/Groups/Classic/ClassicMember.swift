import Core
import Messages
import Metadata
import Wire

/// A member of a classic group.
struct ClassicMember: Sendable {
    /// An assignor that the member supports, with its metadata for the leader.
    struct SupportedProtocol: Equatable, Sendable {
        var name: String
        var metadata: ByteSlice
    }

    /// The waiting request.
    enum Waiting: Equatable, Sendable {
        case no
        case toJoin(CallID)
        case toSync(CallID)
    }

    let id: String
    let instanceID: String?
    var clientID: String
    var clientHost: String
    var rebalanceTimeout: Interval
    var sessionTimeout: Interval
    /// In the order of the member's preference.
    var protocols: [SupportedProtocol]
    var assignment: ByteSlice = .empty
    /// The join order of the member.
    var order: UInt64 = 0
    fileprivate(set) var waiting: Waiting = .no
    /// Whether the member has not completed a join phase yet. It does not know its id, so it cannot send heartbeats.
    var isNew = false
    var session = Deadline()

    /// Creates a new member.
    init(id: String, _ request: JoinGroupRequest, _ caller: GroupCaller) {
        self.id = id
        self.instanceID = request.groupInstanceId
        self.clientID = caller.clientID
        self.clientHost = caller.clientHost
        self.rebalanceTimeout = .zero
        self.sessionTimeout = .zero
        self.protocols = []
        self.update(request)
    }

    /// Creates a member from the log.
    init(_ stored: GroupMetadataValue.MemberMetadata, protocolName: String?) {
        self.id = stored.memberId
        self.instanceID = stored.groupInstanceId
        self.clientID = stored.clientId
        self.clientHost = stored.clientHost
        self.sessionTimeout = .milliseconds(Int64(max(stored.sessionTimeout, 0)))
        self.rebalanceTimeout =
            stored.rebalanceTimeout < 0 ? self.sessionTimeout : .milliseconds(Int64(stored.rebalanceTimeout))
        self.protocols = [SupportedProtocol(name: protocolName ?? "", metadata: stored.subscription.detached)]
        self.assignment = stored.assignment.detached
    }

    /// Creates the successor of a static member that restarted with a new member id.
    init(replacing member: ClassicMember, id: String) {
        self.id = id
        self.instanceID = member.instanceID
        self.clientID = member.clientID
        self.clientHost = member.clientHost
        self.rebalanceTimeout = member.rebalanceTimeout
        self.sessionTimeout = member.sessionTimeout
        self.protocols = member.protocols
        self.assignment = member.assignment
        self.order = member.order
    }

    mutating func update(_ request: JoinGroupRequest) {
        self.protocols = Self.protocols(of: request)
        self.sessionTimeout = .milliseconds(Int64(max(request.sessionTimeoutMs, 0)))
        // Version 0 has no rebalance timeout.
        self.rebalanceTimeout =
            request.rebalanceTimeoutMs < 0 ? self.sessionTimeout : .milliseconds(Int64(request.rebalanceTimeoutMs))
    }

    /// The protocols of a request in their order, without duplicates.
    static func protocols(of request: JoinGroupRequest) -> [SupportedProtocol] {
        var names: Set<String> = []
        return request.protocols.filter { names.insert($0.name).inserted }
            .map { SupportedProtocol(name: $0.name, metadata: $0.metadata.detached) }
    }

    var isStatic: Bool { self.instanceID != nil }

    var isWaitingToJoin: Bool {
        if case .toJoin = self.waiting { true } else { false }
    }

    /// Whether the session cannot expire now. A member with a pending request sends no heartbeats. This does not apply
    /// to new members.
    var isExcusedFromHeartbeats: Bool { !self.isNew && self.waiting != .no }

    func metadata(for name: String?) -> ByteSlice {
        self.protocols.first { $0.name == name }?.metadata ?? .empty
    }

    func supports(_ request: JoinGroupRequest) -> Bool { self.protocols == Self.protocols(of: request) }
}

extension ClassicMember {
    mutating func refreshSession(in group: GroupID, _ turn: inout Turn) {
        let id = self.id
        self.session.set(
            turn.context.now + self.sessionTimeout, GroupTimer(group: group, purpose: .session(member: id)), &turn)
    }

    /// Removes and returns the pending JoinGroup request.
    mutating func takeJoinCall() -> CallID? {
        guard case .toJoin(let call) = self.waiting else { return nil }
        self.waiting = .no
        return call
    }

    /// Removes and returns the pending SyncGroup request.
    mutating func takeSyncCall() -> CallID? {
        guard case .toSync(let call) = self.waiting else { return nil }
        self.waiting = .no
        return call
    }

    /// - Returns: the previous pending request, which the client has given up.
    mutating func wait(_ waiting: Waiting) -> Waiting {
        let before = self.waiting
        self.waiting = waiting
        return before
    }
}

extension ByteSlice {
    /// A copy with its own storage. Otherwise a group would keep the buffer of a whole request alive.
    var detached: ByteSlice {
        self.isEmpty ? .empty : self.withUnsafeBytes { ByteSlice(copying: $0) }
    }
}
