import Core

extension StreamsGroup {
    /// Moves the member one step towards its target. Replicas that are not in the target are revoked first. Then the
    /// member enters the target epoch, and gets the new replicas that `TaskHolders` does not withhold.
    ///
    /// - Returns: the member; unchanged if it has to wait.
    func reconcile(
        _ change: StreamsMemberChange, to target: Set<TaskReplica>, epoch targetEpoch: Int32
    ) throws(GroupRefusal) -> StreamsMember {
        let member = change.member
        switch member.state {
        case .stable where member.epoch == targetEpoch: return member
        case .unrevoked where change.mayOwn(member.revoking): return member
        case .unknown where change.owned?.isEmpty != true:
            throw GroupRefusal(
                .fencedMemberEpoch, "A later version has stored this member's state. Give up all tasks and rejoin.")
        case .stable, .unrevoked, .unreleased, .unknown: break
        }
        var next = member
        next.assigned = member.assigned.filter { target.contains($0.key) }
        next.revoking = member.assigned.filter { !target.contains($0.key) }
        next.previousEpoch = member.epoch
        if !next.revoking.isEmpty, change.mayOwn(next.revoking) {
            next.state = .unrevoked
            return next
        }
        next.revoking = [:]
        next.state = .stable
        next.epoch = targetEpoch
        var released = TaskHolders()
        if let stored = change.stored { released.count(stored, 1) }
        for replica in target where next.assigned[replica] == nil {
            if self.holders.withholds(replica, from: member.process, released: released) {
                next.state = .unreleased
            } else {
                next.assigned[replica] = replica.role == .active ? targetEpoch : 0
            }
        }
        // A member that only goes on waiting needs no record.
        let isWaiting = next.epoch == member.epoch && next.state == member.state && next.assigned == member.assigned
        return isWaiting ? member : next
    }
}
