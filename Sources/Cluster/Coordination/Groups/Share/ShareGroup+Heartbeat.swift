import Core
import Messages
import Metadata

extension ShareGroup {
    /// Processes a heartbeat of a new or existing member.
    mutating func heartbeat(
        _ request: ShareGroupHeartbeatRequest, _ caller: GroupCaller, _ environment: inout ConsumerEnvironment,
        _ operations: inout ShareOperations, _ turn: inout Turn
    ) throws(GroupRefusal) -> ShareGroupHeartbeatResponse {
        let before = try self.admit(request, turn.configuration)
        var member = before
        member.update(request, caller)
        var subscriptions = self.subscriptions
        var cause: RebalanceCause?
        if member.topicNames != before.topicNames {
            subscriptions.remove(names: before.topicNames)
            subscriptions.add(names: member.topicNames)
            try subscriptions.checkGrowth(from: self.subscriptions)
            cause = self.members[member.id] == nil ? .memberJoined : .subscriptionChanged
        }
        if member != before { turn.records.append(self.memberRecord(member.id, member.metadata)) }
        self.heartbeatArrived(from: member.id, &environment, &turn)
        var epoch = self.epoch
        if cause != nil || self.settledRevision != environment.topics.revision {
            epoch = self.review(subscriptions, cause, by: member.id, &environment.topics, &operations, &turn)
        }
        let image = environment.topics.image
        let (targetEpoch, targets) = self.renewTarget(epoch, member, image, &turn)
        // The partitions of overdue members do not wait for the assignment interval.
        let mustCover = epoch != targetEpoch && !self.overdue.isEmpty
        if member.epoch != targetEpoch || cause != nil || mustCover {
            self.move(&member, to: targets, targetEpoch, image, &turn)
        }
        let timing = turn.configuration.shareTiming
        environment.deadlines.set(self.sessionTimer(member.id), after: timing.sessionTimeout(of: self.id, image), &turn)
        var response = ShareGroupHeartbeatResponse()
        response.memberId = member.id
        response.memberEpoch = member.epoch
        response.heartbeatIntervalMs = timing.heartbeatInterval(of: self.id, image).wireMilliseconds
        // A member that sends its previous epoch has missed the response with its assignment.
        let isBehind = request.memberEpoch != before.epoch
        if isBehind || request.subscribedTopicNames != nil || member.assigned != before.assigned {
            var assignment = ShareGroupHeartbeatResponse.Assignment()
            assignment.topicPartitions = member.assigned.entries(.init(), topic: \.topicId, partitions: \.partitions)
            response.assignment = assignment
        }
        return response
    }

    /// The member that sent the heartbeat. With epoch 0, it may be a new one.
    private func admit(
        _ request: ShareGroupHeartbeatRequest, _ configuration: GroupConfiguration
    ) throws(GroupRefusal) -> ShareMember {
        guard let member = self.members[request.memberId] else {
            guard self.members.count < configuration.shareMemberCountMax else {
                throw GroupRefusal(
                    .groupMaxSizeReached,
                    "Share group \(self.id) is full with \(self.members.count) members. Stop a member, or raise "
                        + "group.share.max.size.")
            }
            guard request.memberEpoch == 0 else { throw self.unknownMember(request.memberId) }
            return ShareMember(id: request.memberId)
        }
        guard [0, member.epoch, member.previousEpoch].contains(request.memberEpoch) else {
            throw GroupRefusal(
                .fencedMemberEpoch,
                "Member \(member.id) has epoch \(member.epoch), not \(request.memberEpoch). It must join again with "
                    + "epoch 0.")
        }
        return member
    }

    private func unknownMember(_ id: String) -> GroupRefusal {
        GroupRefusal(.unknownMemberID, "Share group \(self.id) has no member \(id). It must join with epoch 0.")
    }

    // MARK: - Epochs and topics

    /// Compares the group with the subscribed topics. Begins a new epoch if the target is outdated, and initializes
    /// partitions that have no state.
    ///
    /// - Parameter cause: why the epoch must change; nil if only the topics can be a reason.
    /// - Returns: the current group epoch.
    private mutating func review(
        _ subscriptions: SubscriptionCounts, _ cause: RebalanceCause?, by member: String,
        _ catalog: inout TopicCatalog, _ operations: inout ShareOperations, _ turn: inout Turn
    ) -> Int32 {
        let image = catalog.image
        let subscribed = subscriptions.names.keys.compactMap { image.topic(named: $0) }.sorted { $0.id < $1.id }
        let topics = self.currentTopics(image)
        let missing = subscribed.flatMap(topics.missingStarts)
        let busy = operations.busyTopics(of: self.id, turn.context.now)
        let starts = missing.filter { !busy.contains($0.partition.topicID) }
        let hash = catalog.hash(of: subscriptions.names.keys)
        var epoch = self.epoch
        if let cause {
            epoch = self.beginEpoch(cause, by: member, hash: hash, &turn)
        } else if hash != self.metadataHash || self.hasUnassignedPartitions(of: subscribed) {
            epoch = self.beginEpoch(.topicsChanged, hash: hash, &turn)
        } else if self.topics.mayHaveState(starts) {
            // With the new state epoch, the share coordinator refuses the earlier request if that arrives late.
            epoch = self.beginEpoch(.coordinator, hash: hash, &turn)
        } else if self.hasOutdatedAssignments(image) {
            epoch = self.beginEpoch(.memberOverdue, by: self.overdue.min(), hash: hash, &turn)
        }
        if !starts.isEmpty {
            self.begin(.initialize(starts, stateEpoch: epoch), for: nil, image, &operations, &turn)
        } else if let record = self.recordForChangedTopics(image) {
            turn.records.append(record)
        } else if missing.isEmpty, epoch == self.epoch {
            self.settledRevision = catalog.revision
        }
        return epoch
    }

    /// Whether the target of the current epoch lacks partitions, because they were initialized after it was computed.
    private func hasUnassignedPartitions(of subscribed: [TopicImage]) -> Bool {
        guard !GroupEpoch.has(self.epoch, passed: self.targetEpoch) else { return false }
        var assigned: [TopicID: Set<PartitionIndex>] = [:]
        for member in self.members.keys {
            for (topic, partitions) in self.targets[member]?.topics ?? [:] {
                assigned[topic, default: []].formUnion(partitions)
            }
        }
        return subscribed.contains { !assigned[$0.id, default: []].isSuperset(of: self.topics.initialized[$0.id]) }
    }

    /// - Returns: the new epoch. It is valid once its record is applied.
    private func beginEpoch(_ cause: RebalanceCause, by member: String? = nil, hash: Int64, _ turn: inout Turn) -> Int32
    {
        let epoch = GroupEpoch.next(after: self.epoch)
        turn.records.append(self.epochRecord(epoch, hash: hash))
        turn.effects.append(.event(.epochBegan(group: self.id, .share, epoch: epoch, cause: cause, member: member)))
        return epoch
    }

    // MARK: - Assignments

    /// Computes a new target assignment if the group epoch is newer than the target, unless the last assignment is too
    /// recent.
    ///
    /// - Returns: the epoch of the target assignment and each member's part of it.
    private func renewTarget(
        _ epoch: Int32, _ member: ShareMember, _ image: MetadataImage, _ turn: inout Turn
    ) -> (epoch: Int32, targets: [String: PartitionsByTopic]) {
        guard GroupEpoch.has(epoch, passed: self.targetEpoch),
            turn.configuration.shareTiming.mayAssign(self.id, after: self.targetTimestamp, image, turn)
        else { return (self.targetEpoch, self.targets) }
        let assignees = self.assignees(with: member, image)
        var targets: [String: PartitionsByTopic] = [:]
        for (assignee, target) in zip(assignees, SimpleAssignment.assign(self.topics.initialized, to: assignees)) {
            targets[assignee.id] = target
            if target != self.targets[assignee.id] { turn.records.append(self.memberTargetRecord(assignee.id, target)) }
        }
        turn.records.append(self.targetRecord((epoch, turn.context.time)))
        return (epoch, targets)
    }

    /// The members in the order of their ids.
    ///
    /// - Parameter changed: a member whose record may not be applied yet.
    private func assignees(with changed: ShareMember?, _ image: MetadataImage) -> [Assignor.Member] {
        var members = self.members
        if let changed { members[changed.id] = changed }
        return members.values.sorted { $0.id < $1.id }.map { member in
            Assignor.Member(
                id: member.id, topics: member.topicNames.compactMap { image.topicIDs[$0] }.sorted(),
                previous: self.targets[member.id] ?? PartitionsByTopic())
        }
    }

    /// A member's part of `targets`. These may be older than the member's subscription, and then have too many topics.
    private static func assignment(
        of member: ShareMember, in targets: [String: PartitionsByTopic], _ image: MetadataImage
    ) -> PartitionsByTopic {
        let subscribed = Set(member.topicNames.compactMap { image.topicIDs[$0] })
        let target = targets[member.id] ?? PartitionsByTopic()
        return PartitionsByTopic(target.sorted.filter { subscribed.contains($0.topic) })
    }

    /// Gives a member its target, and its part of the partitions of overdue members.
    private func move(
        _ member: inout ShareMember, to targets: [String: PartitionsByTopic], _ epoch: Int32, _ image: MetadataImage,
        _ turn: inout Turn
    ) {
        let assigned = Self.assignment(of: member, in: self.coveringOverdue(targets, with: member, image), image)
        guard member.epoch != epoch || member.assigned != assigned else { return }
        if member.epoch != epoch { member.previousEpoch = member.epoch }
        member.epoch = epoch
        member.assigned = assigned
        turn.records.append(self.assignmentRecord(member.id, member))
    }
}

// MARK: - Overdue members

// A member whose heartbeat is overdue has probably crashed, so the other members get its partitions too. It keeps its
// session and its target, and so loses nothing if it is only late. A heartbeat is due after its interval, or
// when the member's connection closes. Both are needed, because a machine that loses power closes no connection.
extension ShareGroup {
    /// How late a heartbeat may be, so that a client can find its coordinator and connect again.
    private static let heartbeatGrace = Interval.seconds(1)

    func connectionClosed(of id: String, _ environment: inout ConsumerEnvironment, _ turn: inout Turn) {
        guard self.members[id] != nil else { return }
        let timer = GroupTimer(group: self.id, purpose: .shareHeartbeat(member: id))
        environment.deadlines.set(timer, after: Self.heartbeatGrace, &turn)
    }

    /// Writes nothing. The next heartbeat of another member begins an epoch if an assignment must change.
    mutating func heartbeatOverdue(of id: String) {
        guard self.members[id] != nil else { return }
        self.overdue.insert(id)
        self.settledRevision = nil
    }

    private mutating func heartbeatArrived(
        from id: String, _ environment: inout ConsumerEnvironment, _ turn: inout Turn
    ) {
        var expected = [id]
        if self.overdue.contains(id) {
            // If all members are overdue, the coordinator was probably unreachable, and the others will return too.
            if self.overdue.count == self.members.count { expected = self.overdue.sorted() }
            self.overdue.subtract(expected)
            self.settledRevision = nil
        }
        self.expectHeartbeats(of: expected, &environment, &turn)
    }

    private func expectHeartbeats(of ids: [String], _ environment: inout ConsumerEnvironment, _ turn: inout Turn) {
        let interval = turn.configuration.shareTiming.heartbeatInterval(of: self.id, environment.topics.image)
        for id in ids {
            let timer = GroupTimer(group: self.id, purpose: .shareHeartbeat(member: id))
            environment.deadlines.set(timer, after: interval + Self.heartbeatGrace, &turn)
        }
    }

    /// Adds the partitions that only overdue members have to the targets of the other members.
    private func coveringOverdue(
        _ targets: [String: PartitionsByTopic], with changed: ShareMember?, _ image: MetadataImage
    ) -> [String: PartitionsByTopic] {
        guard !self.overdue.isEmpty else { return targets }
        // Without previous targets, the result is the same before and after the records of `targets` are applied.
        let others: [Assignor.Member] = self.assignees(with: changed, image)
            .filter { !self.overdue.contains($0.id) }.map { Assignor.Member(id: $0.id, topics: $0.topics) }
        var unread: Set<TopicIDPartition> = []
        for id in self.overdue { unread.formUnion(targets[id, default: PartitionsByTopic()].all) }
        for other in others { unread.subtract(targets[other.id, default: PartitionsByTopic()].all) }
        var covered = targets
        for (other, part) in zip(others, SimpleAssignment.assign(PartitionsByTopic(Array(unread)), to: others)) {
            let own = targets[other.id] ?? PartitionsByTopic()
            covered[other.id] = PartitionsByTopic(own.all + part.all)
        }
        return covered
    }

    /// Whether a member in the current epoch must take partitions of an overdue member, or give them back.
    private func hasOutdatedAssignments(_ image: MetadataImage) -> Bool {
        guard !GroupEpoch.has(self.epoch, passed: self.targetEpoch) else { return false }
        let targets = self.coveringOverdue(self.targets, with: nil, image)
        return self.members.values.contains { member in
            guard member.epoch == self.targetEpoch, !self.overdue.contains(member.id) else { return false }
            return member.assigned != Self.assignment(of: member, in: targets, image)
        }
    }
}

// MARK: - Leaving

extension ShareGroup {
    /// Processes a heartbeat with epoch -1.
    func leave(
        _ id: String, _ catalog: inout TopicCatalog, _ turn: inout Turn
    ) throws(GroupRefusal) -> ShareGroupHeartbeatResponse {
        guard let member = self.members[id] else { throw self.unknownMember(id) }
        self.remove(member, .memberLeft, &catalog, &turn)
        var response = ShareGroupHeartbeatResponse()
        response.memberId = id
        response.memberEpoch = -1
        return response
    }

    /// Called when the coordinator has loaded the group. Every member gets a full session timeout to find it.
    func activated(_ environment: inout ConsumerEnvironment, _ turn: inout Turn) {
        let timeout = turn.configuration.shareTiming.sessionTimeout(of: self.id, environment.topics.image)
        self.expectHeartbeats(of: self.members.keys.sorted(), &environment, &turn)
        for id in self.members.keys.sorted() { environment.deadlines.set(self.sessionTimer(id), after: timeout, &turn) }
    }

    func sessionExpired(of id: String, _ environment: inout ConsumerEnvironment, _ turn: inout Turn) {
        guard let member = self.members[id] else { return }
        environment.deadlines.set(self.sessionTimer(id), after: MemberDeadlines.removalRetryInterval, &turn)
        self.remove(member, .memberExpired, &environment.topics, &turn)
        turn.effects.append(.event(.memberExpired(group: self.id, member: id)))
    }

    private func remove(
        _ member: ShareMember, _ cause: RebalanceCause, _ catalog: inout TopicCatalog, _ turn: inout Turn
    ) {
        var subscriptions = self.subscriptions
        subscriptions.remove(names: member.topicNames)
        if let record = self.recordForChangedTopics(catalog.image) { turn.records.append(record) }
        turn.records += self.tombstones(ofMember: member.id)
        let epoch = self.beginEpoch(cause, by: member.id, hash: catalog.hash(of: subscriptions.names.keys), &turn)
        // An empty group has its target, and the next member does not wait for the assignment interval.
        if self.members.count == 1 { turn.records.append(self.targetRecord((epoch, 0))) }
    }

    private func sessionTimer(_ member: String) -> GroupTimer {
        GroupTimer(group: self.id, purpose: .shareSession(member: member))
    }
}
