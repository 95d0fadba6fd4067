import Core
import Messages
import Metadata

/// State that the groups of a coordinator have in common, except classic ones.
struct ConsumerEnvironment: Sendable {
    var topics = TopicCatalog()
    var deadlines = MemberDeadlines()
}

/// The change of a member that a request causes.
struct MemberUpdate {
    /// The member before the request. A new member and a returning static member have no epoch.
    let before: ConsumerMember
    /// The previous static member that this one replaces.
    var replaced: ConsumerMember?
    /// The member with the fields of the request.
    var after: ConsumerMember
    /// The partitions that the member reports as owned; nil if the request does not contain them.
    var owned: [(topic: TopicID, partitions: [PartitionIndex])]?
    /// Regular expressions of the group that must be matched against topics.
    var unresolvedPatterns: [String] = []

    var hasNewNames: Bool {
        self.before.metadata.subscribedTopicNames != self.after.metadata.subscribedTopicNames
    }

    var hasNewSubscription: Bool { self.hasNewNames || self.before.pattern != self.after.pattern }
}

extension ConsumerGroup {
    /// Processes the request of a member. A changed subscription increments the group epoch, a new group epoch leads to
    /// a new target assignment, and the member moves one step towards its target.
    mutating func advance(
        _ update: inout MemberUpdate, _ environment: inout ConsumerEnvironment, _ turn: inout Turn
    ) throws(GroupRefusal) {
        if update.after != update.before {
            turn.records.append(self.memberRecord(update.after.id, update.after.metadata))
        }
        var subscriptions = self.subscriptions
        let known = update.replaced ?? self.members[update.before.id]
        if known == nil || update.hasNewSubscription {
            if let known { subscriptions.remove(known) }
            subscriptions.add(update.after)
            try subscriptions.checkGrowth(from: self.subscriptions)
        }
        let pattern = self.notePattern(&update, subscriptions, environment.topics, &turn)
        let hasMoved = known?.instanceID != nil && update.before.metadata.rackId != update.after.metadata.rackId
        let mustRenew =
            update.hasNewNames || pattern == .resolved || hasMoved || self.changesAssignor(update, turn.configuration)
        let cause = known == nil ? RebalanceCause.memberJoined : .subscriptionChanged
        let epoch = self.renewEpoch(
            subscriptions, mustRenew ? cause : nil, by: update.after.id, &environment.topics, &turn)
        let (targetEpoch, target) = self.renewTarget(epoch, update, environment.topics, &turn)
        if !update.hasNewSubscription, update.after.isReconciled(to: targetEpoch) { return }
        let goal = Reconciliation(
            targetEpoch: targetEpoch, target: target,
            subscribed: Set(self.topicIDs(of: update.after, environment.topics.image)),
            hasSubscriptionChanged: update.hasNewSubscription, owned: update.owned)
        let reconciled = try self.reconcile(update.after, goal)
        guard reconciled != update.after else { return }
        update.after = reconciled
        turn.records.append(self.assignmentRecord(reconciled.id, reconciled.assignmentValue))
        // Members with the classic protocol have different timeouts.
        guard reconciled.classic == nil else { return }
        let timer = GroupTimer(group: self.id, purpose: .revocation(member: reconciled.id))
        if reconciled.state == .unrevoked {
            environment.deadlines.set(timer, after: reconciled.rebalanceTimeout, &turn)
        } else {
            environment.deadlines.cancel(timer)
        }
    }

    // MARK: - Epochs

    /// Increments the group epoch if the subscribed topics or their metadata have changed.
    ///
    /// - Parameter cause: why the epoch must change; nil if only the topics can be a reason.
    /// - Returns: the current group epoch.
    mutating func renewEpoch(
        _ subscriptions: SubscriptionCounts, _ cause: RebalanceCause?, by member: String? = nil,
        _ topics: inout TopicCatalog,
        _ turn: inout Turn
    ) -> Int32 {
        guard cause != nil || self.checkedRevision != topics.revision else { return self.epoch }
        let hash = topics.hash(of: self.topics(of: subscriptions))
        guard cause != nil || hash != self.metadataHash else {
            self.checkedRevision = topics.revision
            return self.epoch
        }
        return self.beginEpoch(cause ?? .topicsChanged, by: cause == nil ? nil : member, hash: hash, &turn)
    }

    /// - Returns: the new epoch. It is valid once its record is applied.
    func beginEpoch(_ cause: RebalanceCause, by member: String? = nil, hash: Int64, _ turn: inout Turn) -> Int32 {
        let epoch = GroupEpoch.next(after: self.epoch)
        turn.records.append(self.epochRecord(epoch, hash: hash))
        if self.hasTopicsRecord { turn.records.append(self.topicsTombstone) }
        turn.effects.append(.event(.epochBegan(group: self.id, .consumer, epoch: epoch, cause: cause, member: member)))
        return epoch
    }

    // MARK: - The target

    /// Computes a new target assignment if the group epoch is newer than the target, unless the last assignment is too
    /// recent.
    ///
    /// - Returns: the epoch of the target assignment and the member's part of it.
    func renewTarget(
        _ epoch: Int32, _ update: MemberUpdate, _ topics: TopicCatalog, _ turn: inout Turn
    ) -> (epoch: Int32, target: PartitionsByTopic) {
        let previous = self.targets[update.replaced?.id ?? update.after.id] ?? PartitionsByTopic()
        guard GroupEpoch.has(epoch, passed: self.targetEpoch),
            turn.configuration.consumerTiming.mayAssign(self.id, after: self.targetTimestamp, topics.image, turn)
        else {
            return (self.targetEpoch, previous)
        }
        let sorted = self.members(after: update).sorted { $0.id < $1.id }
        var counts: [TopicID: Int] = [:]
        let assignees = sorted.map { member in
            let ids = self.topicIDs(of: member, topics.image)
            for id in ids where counts[id] == nil { counts[id] = topics.image.topic(id: id)?.partitions.count }
            let before = member.id == update.after.id ? previous : self.targets[member.id] ?? PartitionsByTopic()
            return Assignor.Member(id: member.id, instanceID: member.instanceID, topics: ids, previous: before)
        }
        let assignor = turn.configuration.assignor(for: sorted)
        var target = PartitionsByTopic()
        for (member, assigned) in zip(sorted, assignor.assign(assignees, partitionCounts: counts)) {
            if member.id == update.after.id { target = assigned }
            guard assigned != self.targets[member.id] else { continue }
            turn.records.append(self.memberTargetRecord(member.id, assigned))
        }
        turn.records.append(self.targetRecord(epoch, turn.context.time))
        return (epoch, target)
    }

    private func members(after update: MemberUpdate) -> [ConsumerMember] {
        self.members.values.filter { $0.id != update.after.id && $0.id != update.replaced?.id } + [update.after]
    }

    private func changesAssignor(_ update: MemberUpdate, _ configuration: GroupConfiguration) -> Bool {
        guard update.before.metadata.serverAssignor != update.after.metadata.serverAssignor else { return false }
        return configuration.assignor(for: self.members.values)
            != configuration.assignor(for: self.members(after: update))
    }

    /// The existing topics that a member subscribes to, in ascending order.
    private func topicIDs(of member: ConsumerMember, _ image: MetadataImage) -> [TopicID] {
        let names = member.metadata.subscribedTopicNames
        guard let pattern = self.patterns[member.pattern] else {
            return names.compactMap { image.topicIDs[$0] }.sorted()
        }
        return pattern.topics.union(names).compactMap { image.topicIDs[$0] }.sorted()
    }
}

extension GroupConfiguration {
    /// The one of `assignors` that most members request. In a tie, the earlier one wins.
    func assignor(for members: some Collection<ConsumerMember>) -> Assignor {
        let votes = self.assignors.map { assignor in members.count { $0.metadata.serverAssignor == assignor.rawValue } }
        return votes.firstIndex(of: votes.max() ?? 0).map { self.assignors[$0] } ?? .uniform
    }
}
