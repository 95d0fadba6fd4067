import Core
import Messages
import Metadata

/// A JoinGroup request.
struct ClassicJoin {
    let request: JoinGroupRequest
    let caller: GroupCaller
    let call: CallID
    /// The id for a new member.
    let newMemberID: String
    let image: MetadataImage

    var isNewMember: Bool { self.request.memberId.isEmpty }

    /// From version 4 on, a new dynamic member must rejoin with the assigned id before it is added, so that clients
    /// that ignore the first response do not remain in the group (KIP-394).
    var mustKnowItsID: Bool { self.caller.apiVersion >= 4 && self.request.groupInstanceId == nil }

    /// The reason for the log.
    var reason: String { "client reason: \(self.request.reason ?? "not provided")" }
}

extension ClassicGroup {
    /// A member joins or rejoins. The response is sent immediately or at the end of the join phase.
    mutating func join(_ join: ClassicJoin, _ turn: inout Turn) {
        let memberID = join.request.memberId
        guard self.hasRoom(for: memberID, turn.configuration) else {
            self.remove(memberID, &turn)
            self.refuse(join, .groupMaxSizeReached, memberID: "", &turn)
            self.completeJoinIfReady(&turn)
            return
        }
        guard self.supports(join.request) else {
            self.refuse(join, .inconsistentGroupProtocol, memberID: memberID, &turn)
            return
        }
        if join.isNewMember {
            self.joinNewMember(join, &turn)
        } else if self.pendingMembers[memberID] != nil, join.request.groupInstanceId == nil {
            self.addMember(memberID, join, &turn)
        } else {
            do throws(GroupRefusal) {
                try self.admit(memberID, instanceID: join.request.groupInstanceId)
                self.joinAgain(join, &turn)
            } catch {
                self.refuse(join, error.code, memberID: memberID, &turn)
            }
        }
    }

    private func refuse(_ join: ClassicJoin, _ error: ErrorCode, memberID: String, _ turn: inout Turn) {
        turn.answer(join.call, .join(Self.refusal(error, memberID: memberID)))
    }

    /// During the join phase, only members that have joined count. Afterwards all members count.
    private func hasRoom(for memberID: String, _ configuration: GroupConfiguration) -> Bool {
        switch self.phase {
        case .empty: true
        case .preparingRebalance:
            self.members[memberID]?.isWaitingToJoin == true || self.joinedCount < configuration.memberCountMax
        case .completingRebalance, .stable:
            self.members[memberID] != nil || self.members.count < configuration.memberCountMax
        }
    }

    private func supports(_ request: JoinGroupRequest) -> Bool {
        guard self.phase != .empty else { return !request.protocolType.isEmpty && !request.protocols.isEmpty }
        return request.protocolType == self.protocolType
            && request.protocols.contains { self.supporterCounts[$0.name, default: 0] == self.members.count }
    }

    // MARK: - New members

    private mutating func joinNewMember(_ join: ClassicJoin, _ turn: inout Turn) {
        if let instance = join.request.groupInstanceId, let oldID = self.instances[instance] {
            self.replaceStaticMember(oldID, join, &turn)
        } else if join.mustKnowItsID {
            var session = Deadline()
            session.set(
                turn.context.now + .milliseconds(Int64(join.request.sessionTimeoutMs)),
                GroupTimer(group: self.id, purpose: .session(member: join.newMemberID)), &turn)
            self.pendingMembers[join.newMemberID] = session
            self.refuse(join, .memberIDRequired, memberID: join.newMemberID, &turn)
        } else {
            self.addMember(join.newMemberID, join, &turn)
        }
        if let instance = join.request.groupInstanceId, self.replacement == nil {
            self.logNewID(join.newMemberID, of: instance, &turn)
        }
    }

    /// The maximum time that the JoinGroup of a new member waits. The member sends no heartbeats during that time, and
    /// its client may have joined again with another id.
    static let newMemberTimeout = Interval.seconds(5 * 60)

    private mutating func addMember(_ memberID: String, _ join: ClassicJoin, _ turn: inout Turn) {
        var member = ClassicMember(id: memberID, join.request, join.caller)
        member.isNew = true
        // The timer of a pending id continues for the member.
        member.session = self.pendingMembers[memberID] ?? Deadline()
        member.session.set(
            turn.context.now + Self.newMemberTimeout,
            GroupTimer(group: self.id, purpose: .session(member: memberID)), &turn)
        if self.members.isEmpty { self.protocolType = join.request.protocolType }
        self.initialDelay?.hasNewMember = true
        self.add(member)
        self.wait(memberID, toJoin: join.call, &turn)
        let instance = join.request.groupInstanceId.map { " with group instance id \($0)" } ?? ""
        self.rebalance(.memberJoined, "Adding new member \(memberID)\(instance); \(join.reason)", &turn)
    }

    // MARK: - Known members

    private mutating func joinAgain(_ join: ClassicJoin, _ turn: inout Turn) {
        let memberID = join.request.memberId
        guard let member = self.members[memberID] else { return }
        let cause: RebalanceCause
        let reason: String
        switch self.phase {
        case .empty:
            self.refuse(join, .unknownMemberID, memberID: memberID, &turn)
            return
        case .preparingRebalance:
            (cause, reason) = (.memberJoined, "Member \(memberID) is joining group during \(self.phase.name)")
        case .stable where self.leader == memberID:
            // The leader rejoins if something else than its metadata changed, such as the number of partitions.
            (cause, reason) = (.leaderRejoined, "Leader \(memberID) re-joining group during \(self.phase.name)")
        case .stable where member.supports(join.request) && self.isAssignmentOutdated(in: join.image):
            // The leader may watch only the topics that it subscribes to.
            (cause, reason) = (.topicsChanged, "Member \(memberID) finds an outdated assignment")
        case .completingRebalance, .stable:
            guard member.supports(join.request) else {
                cause = .subscriptionChanged
                reason = "Updating metadata for member \(memberID) during \(self.phase.name)"
                break
            }
            // Nothing changed: the member missed the previous response, or fetches its assignment again.
            let isLeader = self.phase == .completingRebalance && self.leader == memberID
            turn.answer(join.call, .join(self.joinResponse(to: memberID, withMembers: isLeader)))
            return
        }
        self.update(memberID, join, &turn)
        self.rebalance(cause, "\(reason); \(join.reason)", &turn)
    }

    private mutating func update(_ memberID: String, _ join: ClassicJoin, _ turn: inout Turn) {
        guard let before = self.members[memberID]?.protocols else { return }
        self.countSupport(of: before, by: -1)
        self.members[memberID]?.update(join.request)
        self.countSupport(of: self.members[memberID]?.protocols ?? [], by: 1)
        self.wait(memberID, toJoin: join.call, &turn)
    }

    // MARK: - Static members

    /// A static member was restarted. It gets a new id, and the old one is fenced. In a stable group the other members
    /// are not affected, unless the group would select another protocol or needs another assignment.
    private mutating func replaceStaticMember(_ oldID: String, _ join: ClassicJoin, _ turn: inout Turn) {
        guard var oldMember = self.members.removeValue(forKey: oldID) else {
            self.refuse(join, .unknownMemberID, memberID: "", &turn)
            return
        }
        let leader = self.leader
        let newID = join.newMemberID
        self.refuseCalls(of: &oldMember, .fencedInstanceID, memberID: oldID, &turn)
        self.members[newID] = ClassicMember(replacing: oldMember, id: newID)
        self.instances[join.request.groupInstanceId ?? ""] = newID
        if self.unsyncedMembers.remove(oldID) != nil { self.unsyncedMembers.insert(newID) }
        if leader == oldID { self.leader = newID }
        self.update(newID, join, &turn)
        self.refreshSession(of: newID, &turn)
        switch self.phase {
        case .stable where self.hasOtherTopics(newID, than: oldMember):
            self.rebalance(.subscriptionChanged, "Static member \(newID) has other topics; \(join.reason)", &turn)
        case .stable where self.isAssignmentOutdated(in: join.image):
            // The member has stopped before it could ask for the next rebalance.
            self.rebalance(.subscriptionChanged, "Static member \(newID) finds an outdated assignment", &turn)
        case .stable where self.chooseProtocol() == self.protocolName:
            self.answerReplacement(newID, formerLeader: leader, join, &turn)
            self.replacement = StaticReplacement(oldMember: oldMember, newID: newID, leader: leader)
            turn.records.append(self.record(self.value()))
        case .stable:
            self.rebalance(
                .subscriptionChanged,
                "Group's selectedProtocol will change because static member \(newID) joined with change of protocol; "
                    + join.reason, &turn)
        case .completingRebalance, .empty:
            // The leader may be assigning partitions to the old id.
            self.rebalance(
                .memberJoined, "Updating metadata for static member \(newID); \(join.reason)", &turn)
        case .preparingRebalance: self.completeJoinIfReady(&turn)
        }
    }

    private mutating func answerReplacement(
        _ memberID: String, formerLeader: String?, _ join: ClassicJoin, _ turn: inout Turn
    ) {
        guard self.members[memberID]?.takeJoinCall() != nil else { return }
        self.joinedCount -= 1
        let isLeader = self.leader == memberID
        // If the leader cannot be told to skip the assignment, pretend that another member leads, so that it fetches
        // its own.
        let canSkip = join.caller.apiVersion >= 9
        var response = self.joinResponse(to: memberID, withMembers: isLeader && canSkip)
        response.skipAssignment = isLeader && canSkip
        if !canSkip { response.leader = formerLeader ?? "" }
        turn.answer(join.call, .join(response))
    }

    /// The new id of a static member could not be written, so the old one remains. The request was already rejected.
    mutating func undoReplacement(_ turn: inout Turn) {
        guard let undone = self.replacement.take() else { return }
        if let newMember = self.members.removeValue(forKey: undone.newID) {
            self.countSupport(of: newMember.protocols, by: -1)
        }
        let member = undone.oldMember
        self.countSupport(of: member.protocols, by: 1)
        self.members[member.id] = member
        if let instance = member.instanceID { self.instances[instance] = member.id }
        self.leader = undone.leader
        if self.unsyncedMembers.remove(undone.newID) != nil { self.unsyncedMembers.insert(member.id) }
        self.refreshSession(of: member.id, &turn)
    }
}
