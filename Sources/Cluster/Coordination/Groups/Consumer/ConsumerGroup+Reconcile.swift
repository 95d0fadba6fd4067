import Core

/// The target assignment of a member and the partitions that the member reports as owned.
struct Reconciliation {
    let targetEpoch: Int32
    let target: PartitionsByTopic
    /// The existing topics that the member subscribes to. The target assignment may be older than the subscription.
    let subscribed: Set<TopicID>
    let hasSubscriptionChanged: Bool
    /// The partitions that the member reports; nil if the request does not contain them, which means that they have not
    /// changed.
    let owned: [(topic: TopicID, partitions: [PartitionIndex])]?

    /// Whether the member may still own any of `partitions`. False only if it reported its partitions without them.
    func mayOwn(_ partitions: OwnedPartitions) -> Bool {
        guard let owned else { return true }
        return partitions.containsAny(owned)
    }
}

extension ConsumerGroup {
    /// Moves the member one step towards its target assignment. Returns it unchanged if it has to wait.
    func reconcile(_ member: ConsumerMember, _ goal: Reconciliation) throws(GroupRefusal) -> ConsumerMember {
        switch member.state {
        case .stable where member.epoch != goal.targetEpoch: return self.advance(member, member.epoch, goal)
        case .stable: return goal.hasSubscriptionChanged ? Self.withdraw(member, goal) : member
        case .unrevoked where goal.mayOwn(member.revoking):
            return goal.hasSubscriptionChanged ? Self.withdraw(member, goal) : member
        case .unrevoked, .unreleased: return self.advance(member, member.epoch, goal)
        case .unknown:
            guard let owned = goal.owned, owned.isEmpty else {
                throw GroupRefusal(
                    .fencedMemberEpoch,
                    "The consumer group member is in a unknown state. The member must abandon all its partitions and "
                        + "rejoin.")
            }
            return self.advance(member, goal.targetEpoch, goal)
        }
    }

    /// Compares the current assignment of the member with its target. Partitions that are not in the target are revoked
    /// first. Then the member moves to the target epoch and gets the new partitions that no other member owns any more.
    ///
    /// - Parameter epoch: the epoch of the member while it has partitions to revoke.
    private func advance(_ member: ConsumerMember, _ epoch: Int32, _ goal: Reconciliation) -> ConsumerMember {
        var next = member
        next.revoking = OwnedPartitions()
        var hasUnreleased = false
        for topic in Set(goal.target.topics.keys).union(member.assigned.topics.keys) {
            let target = Set(goal.subscribed.contains(topic) ? goal.target[topic] : [])
            let current = member.assigned[topic]
            var kept = current.filter { target.contains($0.key) }
            next.revoking[topic] = current.filter { !target.contains($0.key) }
            for partition in target where current[partition] == nil {
                // The member has released the partitions that it had to revoke, and may get them back.
                if member.revoking[topic][partition] == nil,
                    self.isOwned(TopicIDPartition(topicID: topic, partition: partition))
                {
                    hasUnreleased = true
                } else {
                    kept[partition] = goal.targetEpoch
                }
            }
            next.assigned[topic] = kept
        }
        if !next.revoking.isEmpty, goal.mayOwn(next.revoking) {
            next.state = .unrevoked
            // New partitions are assigned with the new epoch.
            for topic in next.assigned.topics.keys {
                next.assigned[topic] = next.assigned[topic].filter { member.assigned[topic][$0.key] != nil }
            }
            next.enter(epoch)
        } else {
            next.state = hasUnreleased ? .unreleased : .stable
            next.revoking = OwnedPartitions()
            next.enter(goal.targetEpoch)
        }
        return next
    }

    /// Revokes partitions of topics that the member no longer subscribes to, without waiting for a new target
    /// assignment.
    private static func withdraw(_ member: ConsumerMember, _ goal: Reconciliation) -> ConsumerMember {
        var next = member
        for (topic, partitions) in member.assigned.topics where !goal.subscribed.contains(topic) {
            next.assigned[topic] = [:]
            next.revoking[topic] = next.revoking[topic].merging(partitions) { old, _ in old }
        }
        guard next.assigned != member.assigned else { return member }
        if goal.mayOwn(next.revoking) {
            next.state = .unrevoked
        } else {
            next.revoking = member.revoking
        }
        next.enter(member.epoch)
        return next
    }
}
