import Core

/// A member that moves to its target assignment in epochs, and gives up what others are to get.
protocol ReconcilingMember {
    var id: String { get }
    /// 0 until the member has received its first response.
    var epoch: Int32 { get }
    /// The member may still send it if the response with the new epoch was lost.
    var previousEpoch: Int32 { get }
    var usesClassicProtocol: Bool { get }
}

extension ReconcilingMember {
    /// The error for a request about offsets with another epoch.
    var staleEpoch: GroupRefusal { GroupRefusal(self.usesClassicProtocol ? .illegalGeneration : .staleMemberEpoch) }

    /// Whether a heartbeat may have this epoch.
    ///
    /// - Parameter ownsOnlyAssigned: whether the heartbeat reports what the member has, and all of that is assigned to it.
    func accepts(epoch: Int32, ownsOnlyAssigned: @autoclosure () -> Bool) -> Bool {
        epoch == self.epoch
            || GroupEpoch.has(self.epoch, passed: epoch) && epoch == self.previousEpoch && ownsOnlyAssigned()
    }
}

/// How consumer groups and streams groups identify the senders of requests.
protocol ReconcilingGroup {
    associatedtype Member: ReconcilingMember

    var id: GroupID { get }
    /// The members by id.
    var members: [String: Member] { get }
    /// The ids of static members by their instance ids.
    var instances: [String: String] { get }
}

extension ReconcilingGroup {
    var isEmpty: Bool { self.members.isEmpty }

    /// The members in an order that does not depend on hashing.
    var sortedMembers: [Member] { self.members.values.sorted { $0.id < $1.id } }

    /// The member with this id. If the request has an instance id, it must be that member's.
    func member(_ memberID: String, instance: String?) throws(GroupRefusal) -> Member {
        if let instance { return try self.staticMember(memberID, instance) }
        guard let member = self.members[memberID] else { throw self.unknownMember(memberID) }
        return member
    }

    /// The static member with this instance id. The member id of the request must match.
    func staticMember(_ memberID: String, _ instance: String) throws(GroupRefusal) -> Member {
        guard let member = self.instances[instance].flatMap({ self.members[$0] }) else {
            throw GroupRefusal(.unknownMemberID, "Instance id \(instance) is unknown.")
        }
        guard member.id == memberID else {
            throw GroupRefusal(
                .fencedInstanceID,
                "Static member \(memberID) with instance id \(instance) was fenced by member \(member.id).")
        }
        return member
    }

    func unknownMember(_ memberID: String) -> GroupRefusal {
        GroupRefusal(.unknownMemberID, "Member \(memberID) is not a member of group \(self.id).")
    }

    /// Validates the member and epoch of an offset commit. A commit with an earlier epoch is validated for each
    /// partition.
    func admitCommit(by committer: OffsetCommitter) throws(GroupRefusal) {
        // An empty group accepts commits of consumers with manual assignment.
        if committer.generation < 0, self.isEmpty { return }
        let isAnonymous = committer.memberID.isEmpty && committer.instanceID == nil && committer.generation == -1
        if committer.isTransactional, isAnonymous { return }
        guard let member = self.members[committer.memberID] else { throw self.unknownMember(committer.memberID) }
        if !committer.isTransactional, !member.usesClassicProtocol, committer.apiVersion < 9 {
            throw GroupRefusal(.unsupportedVersion)
        }
        if committer.generation > member.epoch { throw member.staleEpoch }
    }

    func admitFetch(memberID: String?, epoch: Int32) throws(GroupRefusal) {
        if memberID == nil, epoch < 0 { return }
        let member = try self.member(memberID ?? "", instance: nil)
        guard epoch == member.epoch else { throw member.staleEpoch }
    }
}
